package health

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// ProjectVerdict judges a project as Project does, but with the problems of the last pass. It adds the main reason.
func (e Explainer) ProjectVerdict(p *model.Project) (v model.Verdict, reason string) {
	own, apps := ownProblems(p, e.recentProblems(p)), projects.AppsOf(e.View, p.Name)
	v = e.projectVerdict(p, apps, len(own) > 0)
	switch {
	case v.State == state.Checking:
		return v, describeWait(p.Applied)
	case p.Applied != nil && v.State == string(p.Applied.Status):
		return v, p.Applied.StatusReason
	case v.State != state.Degraded:
		return v, ""
	case len(own) > 0:
		return v, own[0].Explain().Summary
	}
	for _, a := range apps {
		if ofApp := e.AppVerdict(a); ofApp.Severity.IsProblem() {
			return v, fmt.Sprintf("app %s is %s", model.AppPath(a.Project, a.Name), ofApp.State)
		}
	}
	return v, ""
}

// recentProblems returns the problems of the last pass. In a past state, or before the first pass, it returns the
// stored ones of a project.
func (e Explainer) recentProblems(p *model.Project) map[string]*explain.Finding {
	problems := e.platform.RecentProblems()
	if problems != nil {
		return problems
	}
	problems = map[string]*explain.Finding{}
	for _, stored := range state.ProblemsOf(e.View, state.Projects.ID(p.Name)) {
		problems[stored.Key] = e.Recall(stored)
	}
	return problems
}

// ownProblems returns the problems in a project that the verdicts of its apps do not include, worst first.
func ownProblems(p *model.Project, problems map[string]*explain.Finding) []*explain.Finding {
	own := map[string]*explain.Finding{}
	for key, f := range problems {
		isEffect := f.Instance != "" && f.Cause != ""
		if f.Project == p.Name && f.Kind != model.KindApp && !isEffect && !f.Covered && !f.Notice {
			own[key] = f
		}
	}
	return explain.Ranked(own)
}

func (e Explainer) projectVerdict(p *model.Project, apps []*model.App, hasOwnProblem bool) model.Verdict {
	if o := appstate.CopyNamed(e.View, p.Name); o != nil && o.Status != model.CopyStarted {
		if o.Status == model.CopyFailed {
			return state.VerdictOf(o.Status, model.SeverityCritical)
		}
		return state.VerdictOf(o.Status, model.SeverityBusy)
	}
	var ofApps []model.Severity
	for _, a := range apps {
		ofApps = append(ofApps, e.AppVerdict(a).Severity)
	}
	v := appstate.ProjectRecordVerdict(p)
	if p.Applied == nil && len(apps) > 0 {
		v = appstate.ProjectRecordVerdict(&model.Project{Applied: &model.AppliedProject{Status: statusOfApps(ofApps)}})
	}
	isChanging := v.Severity == model.SeverityBusy && v.State != state.Checking
	switch {
	case slices.ContainsFunc(apps, isLeftStopped):
		v.Severity = model.SeverityCritical
	case isChanging && slices.Contains(ofApps, model.SeverityCritical):
		v.Severity = model.SeverityWarning
	case v.Severity == model.SeverityCritical, isChanging:
	case hasOwnProblem, slices.ContainsFunc(ofApps, model.Severity.IsProblem):
		return state.VerdictOf(state.Degraded, model.SeverityWarning)
	}
	return v
}

// statusOfApps stands in for the status of a project whose apps were deployed one by one.
func statusOfApps(severities []model.Severity) model.ProjectStatus {
	switch {
	case slices.ContainsFunc(severities, model.Severity.IsProblem):
		return model.ProjectDegraded
	case slices.Contains(severities, model.SeverityBusy):
		return model.ProjectDeploying
	case slices.Contains(severities, model.SeverityOK):
		return model.ProjectRunning
	}
	return model.ProjectStopped
}

func describeWait(applied *model.AppliedProject) string {
	return fmt.Sprintf("version %d may still be starting: %s", applied.Version, applied.Verdict.Reason)
}
