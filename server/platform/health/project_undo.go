package health

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// adviseOnBackup advises on a version that its backup has stopped, and reports whether that is so.
func (w answer) adviseOnBackup(p *model.Project) bool {
	points := p.Applied.UndoPoints
	if len(points) == 0 || points[0].Status != model.JobFailed {
		return false
	}
	w.Advise(model.Remedy{
		Title:   "Deploy without a backup",
		Text:    "or continue without an undo point: %s",
		Command: "muster up --backup=false",
	})
	return true
}

// isKept reports whether an app stays on a release whose front page fails.
func isKept(a *model.App) bool {
	return a.TargetRelease > 0 && a.FrontPages.Kept == a.TargetRelease
}

// awaitsFrontPage reports whether a rollout is held by a front page that fails.
func (e Explainer) awaitsFrontPage(a *model.App) bool {
	if !a.RollsOut() {
		return false
	}
	for s := range e.View.ReplicasOf(a.ID) {
		if !s.Gone() && s.Replica.Release == a.TargetRelease && s.Replica.Front.Failure != "" {
			return true
		}
	}
	return false
}

func (w answer) adviseOnFrontPage(a *model.App) {
	run, rollback := "muster compose run", "muster project rollback "+a.Project
	if a.Member == nil {
		run, rollback = "muster deploy --before-deploy", "muster app rollback "+w.Name
	}
	w.AddReason("the update continues when that page works; if it needs a migration, run that with %s", run)
	w.Advise(model.Remedy{Title: "Read the log", Text: "read its log with %s", Command: "muster logs " + w.Name})
	w.Advise(model.Remedy{
		Title:   "Roll back",
		Text:    "unless it has migrated its data, return to the previous version with %s",
		Command: rollback,
	})
}

// isLeftStopped reports whether a failed undo keeps an app that should serve stopped.
func isLeftStopped(a *model.App) bool {
	return a.Desired == model.WantStopped && a.Member != nil && a.Member.LeftStopped && !a.Member.OneShot
}

func describeLeftStopped(a *model.App) string {
	return "app " + model.AppPath(a.Project, a.Name) + " stays stopped after a failed undo"
}

// adviseOnLeftStopped explains an app that a failed undo has stopped.
func (w answer) adviseOnLeftStopped(a *model.App) {
	w.Well, w.Summary = false, describeLeftStopped(a)
	w.AddReason("the rollback of its project's data has failed halfway, so some volumes may have the later data")
	w.Advise(repeatUndo(a.Project))
}

func repeatUndo(project string) model.Remedy {
	return model.Remedy{
		Title:   "Repeat the undo",
		Text:    "repair the cause, which muster project show names, and repeat the undo: %s",
		Command: "muster project rollback " + project + " --with-data",
	}
}

func (w answer) explainFailedUndo(p *model.Project) {
	if undo := p.Applied.Undo; undo != nil && undo.EndedAt != nil && undo.Status == model.UndoFailed {
		w.AddReason("its rollback with data has failed; %s", undo.StatusReason)
	}
}

// adviseOnUndo advises a rollback with data if a project is in trouble after an update that has failed or was rolled
// back. The remedy has no mutation, because a person has to read its plan.
func (w answer) adviseOnUndo(p *model.Project, apps []*model.App) {
	if u := p.Applied.Undo; u != nil && u.EndedAt == nil {
		return
	}
	if slices.ContainsFunc(apps, isKept) {
		w.Advise(newerdata.UndoRemedy(p))
		return
	}
	version := func(number int) model.ProjectVersion { return newerdata.VersionOf(w.View, p, number) }
	failed := slices.ContainsFunc(apps, func(a *model.App) bool { return w.failedRelease(a) != nil })
	retried := slices.ContainsFunc(p.Applied.UndoPoints, func(point model.UndoPoint) bool {
		return point.Version == p.Applied.UndoVersion && !point.Undone && !version(point.Before).HasWorked()
	}) && w.Severity.IsProblem()
	latest := version(p.Applied.Version)
	followsUpdate := (retried || latest.RollbackOf > 0) && w.isRecent(latest.CreatedAt, state.Projects.ID(p.Name))
	mayBeCause := failed || followsUpdate
	if p.Applied.UndoVersion == 0 || w.Well || !mayBeCause || w.hasAdvised(newerdata.UndoRemedy(p)) {
		return
	}
	w.Advise(model.Remedy{
		Title: fmt.Sprintf("Roll back to version %d with its data", p.Applied.UndoVersion),
		Text: fmt.Sprintf("if the previous release fails too, the update may have changed the data; "+
			"return to version %d with its data: %%s", p.Applied.UndoVersion),
		Command: "muster project rollback " + p.Name + " --with-data",
	})
}

// MayAdviseRollback reports whether a project has an earlier version that has worked, and that nobody has undone.
// That version is no advice if the latest version is already a rollback to it.
func MayAdviseRollback(v state.View, p *model.Project) bool {
	former, versions := p.Applied.FormerVersion, newerdata.VersionsOf(v, p)
	hasReturned := func(version model.ProjectVersion) bool {
		return version.Number == p.Applied.Version && version.RollbackOf == former
	}
	return former > 0 && !phrase.WasUndone(versions, former) && !slices.ContainsFunc(versions, hasReturned)
}

// explainNewerData says if a rollback has returned one of some apps to a former image, on data of a newer one.
func (w answer) explainNewerData(p *model.Project, apps ...*model.App) {
	if p == nil || p.Applied == nil {
		return
	}
	latest := newerdata.VersionOf(w.View, p, p.Applied.Version)
	hasNotReturned := func(name string) bool {
		a := appstate.AppAt(w.View, model.AppPath(p.Name, name))
		return a != nil && w.failedRelease(a) != nil
	}
	returned := slices.DeleteFunc(slices.Clone(latest.NewerData), hasNotReturned)
	if !slices.ContainsFunc(apps, func(a *model.App) bool { return slices.Contains(returned, a.Name) }) {
		return
	}
	w.AddReason("since the rollback, the previous image of %s runs on data that a newer image may have changed",
		explain.Some(returned))
	remedy := newerdata.UndoRemedy(p)
	remedy.Text = "nothing while it works; if it fails on that data, undo the update with its data: %s"
	failsMuchLater := !w.Well && !w.isRecent(latest.CreatedAt, state.Projects.ID(p.Name))
	if p.Applied.UndoVersion > 0 && !w.hasAdvised(remedy) && !failsMuchLater {
		w.Advise(remedy)
	}
}

// explainOutcome says which apps have got the code of a version that has failed.
func (w answer) explainOutcome(p *model.Project) {
	if p == nil || p.Applied == nil || p.Applied.Status != model.ProjectFailed || p.Applied.FormerVersion == 0 {
		return
	}
	apps := map[string]phrase.AppCode{}
	for a := range appstate.AppsIn(w.View, model.ProjectName(p.Name)) {
		apps[a.Name] = phrase.AppCode{Release: a.CurrentRelease, HasFailed: w.failedRelease(a) != nil}
	}
	former := newerdata.VersionOf(w.View, p, p.Applied.FormerVersion)
	latest := newerdata.VersionOf(w.View, p, p.Applied.Version)
	if outcome := phrase.Outcome(former, latest, apps); outcome != "" && len(apps) > 1 {
		w.AddReason("%s", outcome)
	}
}
