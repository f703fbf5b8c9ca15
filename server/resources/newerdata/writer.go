package newerdata

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Describe says that new code of an update which has not succeeded may have changed the data of an app, and returns
// what to do. The text is empty if that is not so, or if the app is nil. While the previous code serves, the remedy is
// to complete the update, because an undo would lose what visitors have written since.
func Describe(v state.View, a *model.App, serves bool) (string, model.Remedy) {
	writers := FindWriters(v, a, serves)
	if len(writers) == 0 {
		return "", model.Remedy{}
	}
	return DescribeWriters(writers), AdviseOnWriters(v, a, serves)
}

// DescribeWriters says that some apps may have changed the data. It quotes no program, so alerts carry all of it.
func DescribeWriters(writers []*model.App) string {
	var names []string
	for _, a := range writers {
		names = append(names, a.Name)
	}
	return "the update has not succeeded, but the new code of " + explain.Some(names) +
		" has run and may have changed the data"
}

// FindWriters returns the apps whose new code has run with the data of an app, in an update that has not succeeded. It
// returns none during an undo, and none during a rollout that serves, in which a migration is a usual step.
func FindWriters(v state.View, a *model.App, serves bool) (writers []*model.App) {
	if a == nil {
		return nil
	}
	hasFailedWithData := func(a *model.App) bool {
		return appstate.HasFailedWithData(v, appstate.UnresolvedFailure(v, a))
	}
	if a.Member == nil {
		if hasFailedWithData(a) {
			return []*model.App{a}
		}
		return nil
	}
	p := state.Projects.Get(v, strings.ToLower(a.Project))
	if p == nil || p.Applied == nil || p.Applied.FormerVersion == 0 {
		return nil
	}
	members := slices.DeleteFunc(slices.Collect(appstate.AppsIn(v, a.Project)), func(a *model.App) bool {
		return a.Member == nil
	})
	hasFailed := slices.ContainsFunc(members, func(a *model.App) bool {
		return appstate.UnresolvedFailure(v, a) != nil
	})
	isUsualRollout := serves && !hasFailed && p.Applied.Status == model.ProjectDeploying
	if isUsualRollout || AwaitsUndo(v, a) {
		return nil
	}
	latest := VersionOf(v, p, p.Applied.Version)
	isUpdateInProgress := !latest.Completed && latest.RollbackOf == 0
	if !hasFailed && !isUpdateInProgress {
		return nil
	}
	former := VersionOf(v, p, p.Applied.FormerVersion)
	for _, member := range members {
		mayHaveMigrated := latest.RollbackOf == 0 && hasMigrated(v, member, former) // a rollback skips its one-shots
		if mayHaveMigrated || hasFailedWithData(member) {
			writers = append(writers, member)
		}
	}
	return writers
}

// hasMigrated reports whether a one-shot has completed with other code than it had in a former version.
func hasMigrated(v state.View, a *model.App, former model.ProjectVersion) bool {
	if !a.Member.OneShot || a.CurrentRelease == 0 {
		return false
	}
	k := slices.IndexFunc(former.Apps, func(old model.VersionApp) bool { return old.AppID == a.ID })
	if k < 0 {
		return true
	}
	current := appstate.Release(v, a.ID, a.CurrentRelease)
	return !appstate.HaveSameCode(appstate.Release(v, a.ID, former.Apps[k].Release), current)
}

// AdviseOnWriters returns what to do about the writers of an app. serves reports that the previous code still works.
func AdviseOnWriters(v state.View, a *model.App, serves bool) model.Remedy {
	switch {
	case a.Member == nil && serves:
		return model.Remedy{Title: "Deploy again", Text: "correct the cause, and run %s again", Command: "muster deploy"}
	case a.Member == nil:
		return model.Remedy{
			Title:   "Restore the data",
			Text:    "muster deploy makes no undo point; if the previous release fails on that data, choose a backup: %s",
			Command: "muster volume list-backups",
		}
	case serves:
		return DeployAgain()
	}
	p := state.Projects.Get(v, strings.ToLower(a.Project))
	k := slices.IndexFunc(p.Applied.UndoPoints, func(point model.UndoPoint) bool {
		isFirstAttempt := !point.Retry && point.Before > 0
		return isFirstAttempt && point.Version == p.Applied.UndoVersion && point.DataAt != nil
	})
	if p.Applied.UndoVersion == 0 || k < 0 {
		remedy := DeployAgain()
		remedy.Text = "there is no undo point, and a rollback leaves the data as it is; " + remedy.Text
		return remedy
	}
	remedy := UndoRemedy(p)
	remedy.Text = fmt.Sprintf("if the previous code fails on that data, undo the update; the apps lose what they have "+
		"written since %s: %%s", p.Applied.UndoPoints[k].DataAt.UTC().Format(time.RFC3339))
	return remedy
}
