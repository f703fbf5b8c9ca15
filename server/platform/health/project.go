package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/health/appeffects"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// Project explains a project by its apps, which are in the order of their dependencies. id is its id in the change log.
// It adds the problems of its volumes, jobs and hosts from those of the cluster.
func (e Explainer) Project(
	p *model.Project, id string, apps []*model.App, problems map[string]*explain.Finding,
) *model.Why {
	own := ownProblems(p, problems)
	w := e.begin(model.KindProject, p.Name, p.Name, e.projectVerdict(p, apps, len(own) > 0))
	w.LogID = id
	w.CauseID = id
	w.Well = w.Severity == model.SeverityOK || w.Severity == model.SeverityIdle
	w.Summary = fmt.Sprintf("project %s is %s with %s", p.Name, w.State, phrase.Counted(len(apps), "app"))
	if appstate.WaitsOnPage(p.Applied) {
		w.AddReason("%s", describeWait(p.Applied))
	}
	w.explainApps(apps)
	w.AddFindings(own)
	w.adviseOnLostNode(apps...)
	w.explainOperations(e.operationsOn(apps))
	notices := slices.DeleteFunc(explain.Ranked(problems), func(f *explain.Finding) bool {
		isOfData := f.Code == model.DataNotBackedUp
		return f.Project != p.Name || !f.Notice || !isOfData && f.Kind != model.KindHost
	})
	causes := e.findCausesOfFailing(apps...)
	w.adviseOnLostConnections(apps...)
	if p.Applied == nil {
		w.leadWithCauses(causes)
		w.AddFindings(notices)
		return w.WithoutRepetitions()
	}
	if len(w.Because) == 0 && p.Applied.StatusReason != "" {
		w.AddReason("%s", p.Applied.StatusReason)
	}
	switch {
	case slices.ContainsFunc(apps, isLeftStopped):
		w.Advise(repeatUndo(p.Name))
	case p.Applied.Status == model.ProjectRemoved, p.Applied.Status == model.ProjectStopped:
		w.Advise(model.Remedy{Title: "Start " + p.Name, Text: "start it in its directory: %s", Command: "muster up"})
	case p.Applied.Status == model.ProjectFailed:
		w.explainOutcome(p)
		w.adviseOnVersion(p)
	case w.Severity == model.SeverityOK:
		w.AddReason("all apps of version %d run or have completed", p.Applied.Version)
	}
	w.explainFailedUndo(p)
	if !isAnyDown(causes) {
		if !w.explainChangedDataOfProject(apps) {
			w.adviseOnUndo(p, apps)
		}
		w.explainNewerData(p, apps...)
	}
	w.explainDeferredHosts(apps...)
	w.leadWithCauses(causes)
	w.AddFindings(notices)
	return w.WithoutRepetitions()
}

// explainApps adds the apps that neither run nor have completed.
func (w answer) explainApps(apps []*model.App) {
	var others []string
	for _, a := range apps {
		verdict, reason := w.AppVerdict(a), a.StatusReason
		if sick, _ := w.sickReplicas(a); reason == "" && len(sick) > 0 {
			reason = w.ServiceReason(sick[0])
		}
		if w.stillServes(a) {
			reason = servesUnseen
		}
		if failed := w.failedRelease(a); failed != nil {
			reason = fmt.Sprintf("release %d has failed: %s", failed.Number, failed.StatusReason)
		}
		switch {
		case verdict.Severity == model.SeverityOK, verdict.State == string(model.AppCompleted):
		case len(w.Because) == explain.MaxNamed:
			others = append(others, a.Name)
		default:
			w.AddReason("%s is %s: %s", a.Name, verdict.State, reason)
			if len(w.Remedies) == 0 && verdict.Severity != model.SeverityIdle {
				w.CauseID = string(a.ID)
				w.lookAtApp(a)
			}
			w.adviseOnOrphan(a)
		}
	}
	if len(others) > 0 {
		w.AddReason("further apps that do not run as requested: %s", explain.Some(others))
	}
}

// isLeftOver reports whether an app is no longer in the file of its project, and no update is about to remove it.
func isLeftOver(a *model.App) bool {
	return a.Member != nil && a.Member.Orphan && !a.Member.Pruned && a.Desired != model.WantTerminated
}

// adviseOnOrphan advises to prune an app that has a problem and is no longer in the file, as after a reverted update.
// The command names the project, because the directory's own project may be another one.
func (w answer) adviseOnOrphan(a *model.App) {
	if !isLeftOver(a) || !w.AppVerdict(a).Severity.IsProblem() {
		return
	}
	w.Advise(model.Remedy{
		Title:    "Remove " + model.AppPath(a.Project, a.Name),
		Text:     a.Name + " is no longer in the Compose file, so remove it; its volumes stay: %s",
		Command:  "muster up --prune -p " + strings.ToLower(a.Project),
		Mutation: explain.Mutation("removeApp", "id", a.ID),
		Affects:  appeffects.RemoveApp(w.View, a).String(),
	})
}

// adviseOnLostNode advises the recovery of a project, if one of its apps waits for that.
func (w answer) adviseOnLostNode(apps ...*model.App) {
	if slices.ContainsFunc(apps, w.stillServes) {
		return
	}
	for _, a := range apps {
		name := strings.ToLower(a.Project)
		if a.Member != nil && a.ReasonCode().AwaitsRecovery() {
			if w.adviseOnEndedKeyOfApp(a) || w.adviseOnEmptyRecovery(a) {
				return
			}
			w.Advise(model.Remedy{
				Title:    "Recover " + name,
				Text:     "if its node or disk will not return: %s",
				Command:  "muster project recover " + name,
				Mutation: explain.Mutation("recoverProject", "name", name),
				Affects:  appeffects.RecoverProject(name).String(),
			})
			return
		}
	}
}

// adviseOnVersion advises on a project whose latest version has failed.
func (w answer) adviseOnVersion(p *model.Project) {
	w.Advise(newerdata.DeployAgain())
	if w.adviseOnBackup(p) {
		return
	}
	if MayAdviseRollback(w.View, p) {
		w.Advise(RollbackRemedy(p))
	}
}

// RollbackRemedy returns the way back to the last version of a project that has worked. There must be one.
func RollbackRemedy(p *model.Project) model.Remedy {
	former := p.Applied.FormerVersion
	return model.Remedy{
		Title:    fmt.Sprintf("Roll back to version %d", former),
		Text:     fmt.Sprintf("or return to version %d: %%s", former),
		Command:  "muster project rollback " + p.Name,
		Mutation: explain.Mutation("rollbackProject", "name", p.Name, "version", former),
		Affects:  fmt.Sprintf("the apps of %s are replaced by those of version %d; volumes stay", p.Name, former),
	}
}

// explainDependencies points from an applied app that waits or has failed to the dependencies that may be the cause.
func (w answer) explainDependencies(a *model.App) {
	if a.Member == nil || w.Severity == model.SeverityOK || w.Severity == model.SeverityIdle {
		return
	}
	for _, d := range a.Member.DependsOn {
		other := appstate.AppAt(w.View, model.AppPath(a.Project, d.App))
		if other == nil {
			continue
		}
		if v := w.AppVerdict(other); v.Severity != model.SeverityOK && v.State != string(model.AppCompleted) {
			if w.failedRelease(a) == nil { // otherwise the reason of the release names the cause
				w.AddReason("its dependency %s is %s: %s", other.Name, v.State, other.StatusReason)
				w.NoteOutputs(other.Reason().Output)
			}
			w.lookAtApp(other)
		}
	}
}

// lookAtProject advises on an applied app whose release has failed.
func (w answer) lookAtProject(a *model.App) {
	w.Advise(model.Remedy{
		Title:   "Look at the project",
		Text:    "correct the cause, and run muster up again; see also %s",
		Command: "muster project show " + strings.ToLower(a.Project),
	})
}

func (w answer) lookAtApp(a *model.App) { w.LookAtOwner(a.ID, model.AppPath(a.Project, a.Name)) }
