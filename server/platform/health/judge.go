package health

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/platform/apps/jobs"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Judge judges apps, projects and jobs for the core.
type Judge struct{ facts Facts }

var _ explain.Judge = (*Judge)(nil)

// NewJudge returns the judge of the platform.
func NewJudge(facts Facts) *Judge { return &Judge{facts} }

// Extend returns an explainer that also explains apps, projects and jobs.
func (j *Judge) Extend(core explain.Explainer) Explainer { return Explainer{core, j.facts} }

// Units returns the apps and the jobs.
func (*Judge) Units(v state.View) (units []explain.Unit) {
	for app := range appstate.Apps(v) {
		units = append(units, explain.Unit{Kind: model.KindApp, ID: string(app.ID)})
	}
	for key := range appstate.Jobs.From(v, "") {
		units = append(units, explain.Unit{Kind: model.KindJob, ID: key})
	}
	return units
}

// UnitOf returns the app or the job that has changed, or whose release or run has.
func (*Judge) UnitOf(c *model.Change) (unit explain.Unit, found bool) {
	switch c.Kind {
	case model.KindApp:
		return explain.Unit{Kind: model.KindApp, ID: c.ObjectID}, true
	case model.KindRelease:
		return explain.Unit{Kind: model.KindApp, ID: string(c.Release.AppID)}, true
	case model.KindJob:
		return explain.Unit{Kind: model.KindJob, ID: appstate.Jobs.Changed(c).Key()}, true
	case model.KindJobRun:
		return explain.Unit{Kind: model.KindJob, ID: appstate.JobKey(appstate.Runs.Changed(c).Job)}, true
	}
	return unit, false
}

// Findings returns the problems of an app or a job.
func (j *Judge) Findings(core explain.Explainer, unit explain.Unit) []*explain.Finding {
	switch e := j.Extend(core); unit.Kind {
	case model.KindApp:
		return e.judgeApp(appstate.App(e.View, model.AppID(unit.ID)))
	case model.KindJob:
		return e.judgeJob(appstate.Jobs.Get(e.View, unit.ID))
	}
	return nil
}

// Trace mutes the problems in copies, and sets the causes of the other problems of apps, their domains, and jobs.
func (j *Judge) Trace(core explain.Tracer) {
	muteCopies(core.View, core.Problems)
	t := tracer{j.Extend(core.Explainer), core, externaluse.NewIndex(core.View)}
	for _, f := range core.Problems {
		if !f.Notice {
			t.trace(f)
		}
	}
}

// Verdict judges an app, or a job by its key or its path.
func (j *Judge) Verdict(core explain.Explainer, unit explain.Unit) (verdict model.Verdict, statusReason string) {
	switch e := j.Extend(core); unit.Kind {
	case model.KindApp:
		if app := appstate.App(e.View, model.AppID(unit.ID)); app != nil {
			return e.AppVerdict(app), app.StatusReason
		}
	case model.KindJob:
		if job := appstate.Jobs.Get(e.View, appstate.JobKey(unit.ID)); job != nil {
			return e.jobVerdict(job), ""
		}
	}
	return verdict, ""
}

// Rate rates an app or a project that has a problem. Only an app gets a reason.
func (j *Judge) Rate(core explain.Explainer, object *model.Change) (rating explain.Rating) {
	switch e := j.Extend(core); {
	case object.Kind == model.KindProject && state.HasProblem(e.View, object.ObjectID):
		verdict, _ := e.ProjectVerdict(state.Projects.Changed(object))
		return explain.Rating{Severity: verdict.Severity}
	case object.Kind == model.KindApp:
		if verdict := e.AppVerdict(object.App); verdict.Severity.IsProblem() {
			return explain.Rating{Severity: verdict.Severity, Reason: e.AppReason(object.App, verdict)}
		}
	}
	return rating
}

// Summaries returns one line for each app that is not hidden.
func (j *Judge) Summaries(core explain.Explainer) (summaries []*model.Summary) {
	e := j.Extend(core)
	for app := range appstate.Apps(e.View) {
		if !state.IsHidden(e.View, app.Project) {
			summaries = append(summaries, e.summarizeApp(app))
		}
	}
	return summaries
}

// Explain explains the app with an id, or else the project or the job with a name. It returns nil if there is none.
func (j *Judge) Explain(core explain.Explainer, name string, problems func() map[string]*explain.Finding) *model.Why {
	e := j.Extend(core)
	if app := appstate.App(e.View, model.AppID(name)); app != nil {
		return e.App(app)
	}
	project, members := projects.SettingsOf(e.View, name), projects.AppsOf(e.View, name)
	if project.Applied != nil || len(members) > 0 {
		return e.Project(project, state.Projects.ID(project.Name), projects.InOrder(members), problems())
	}
	if job, _ := jobs.Find(e.View, strings.TrimPrefix(name, appstate.Jobs.ID(""))); job != nil {
		return e.Job(job)
	}
	return nil
}

// ExplainSymptom adds to the explanation of an app's domain that fails, or of a broken version.
func (j *Judge) ExplainSymptom(w explain.Answer, symptom state.Symptom) {
	answer{j.Extend(w.Explainer), w.Draft}.explainSymptom(symptom)
}

// ReasonOfReplica says that the program of a new replica is not listening yet, or returns "".
func (*Judge) ReasonOfReplica(v state.View, replica *model.Service) string {
	if apps.AwaitsListener(v, replica) {
		return apps.NotListening
	}
	return ""
}

// Symptoms adds those of the platform's areas.
func (j *Judge) Symptoms(v state.View, ofCore []state.Symptom) []state.Symptom {
	return j.facts.Symptoms(v, ofCore)
}
