package versions

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// reconcileUndo takes the next step of a project's backup or undo. It reports whether that needs another pass.
func (r *Area) reconcileUndo(ctx context.Context, name string) (busy bool) {
	applied := appliedOf(r.core.View(), name)
	if len(applied.UndoPoints) == 0 && applied.Undo == nil {
		return false
	}
	failing := failingPoint(r.core.View(), name)
	if failing != nil {
		r.withdrawVersion(ctx, name, failing)
	}
	r.core.CommitIfChanged(ctx, func(v View, w *Writes) error {
		if failing == nil && failingPoint(v, name) != nil { // the next pass may withdraw its version
			return nil
		}
		if u := volumes.RunningUndo(v, name); u != nil {
			return r.advanceUndo(v, w, name, *u)
		}
		return r.advanceUndoPoints(v, w, *projects.SettingsOf(v, name))
	})
	v := r.core.View()
	if u := volumes.RunningUndo(v, name); isReadyToSwitch(v, name, u) {
		r.switchVersion(ctx, name, *u)
	}
	return volumes.RunningUndo(v, name) != nil || volumes.PendingUndoPoint(v, name) != nil
}

// writeUndo stores a step of an undo, which is also the status of its project.
func writeUndo(v View, w *Writes, project string, u model.ProjectUndo) error {
	p := *projects.SettingsOf(v, project)
	u.StatusReason = model.Printable(u.StatusReason, model.MaxReasonBytes)
	if sameJSON(p.Applied.Undo, u) {
		return nil
	}
	p.Applied = new(*p.Applied)
	p.Applied.Undo = &u
	p.Applied.Status = model.ProjectDeploying
	p.Applied.StatusReason = fmt.Sprintf("returning to version %d with its data: %s", u.Version, u.StatusReason)
	if u.Status == model.UndoSucceeded {
		p.Applied.UndoVersion = 0
		p.Applied.UndoPoints = usablePoints(p.Applied.UndoPoints)
		for k := range pointOf(p.Applied.UndoPoints, u) + 1 {
			p.Applied.UndoPoints[k].Undone = true
		}
	}
	return core.Projects.Put(w, p.Name, &p, projects.SealedOf(v, p.Name), p.Applied.StatusReason)
}

// pointOf returns the index of the point of an undo, or -1.
func pointOf(points []model.UndoPoint, u model.ProjectUndo) int {
	return slices.IndexFunc(points, func(p model.UndoPoint) bool {
		return p.Status == model.JobSucceeded && p.Version == u.Version && p.DataAt.Equal(u.DataAt)
	})
}

// advanceUndo takes all steps but the one to UndoSwitching.
func (r *Area) advanceUndo(v View, w *Writes, project string, u model.ProjectUndo) error {
	switches, waits := u.Status == model.UndoSwitching, false
	for _, id := range u.Jobs {
		j := v.VolumeJob(id)
		if j == nil && switches { // it has ended long before another
			continue
		}
		if failure := jobFailure(v, id); failure != "" {
			return r.failUndo(v, w, project, u, failure)
		}
		waits = waits || !j.Ended() && !backups.IsStaged(j)
	}
	if waits {
		return nil
	}
	if switches {
		u.Status, u.StatusReason = model.UndoSucceeded, "version and data are in place"
		return r.endUndo(v, w, project, u)
	}
	writers := undoWriters(v, project, &u)
	for _, i := range writers {
		if n := v.NodeByUID(i.NodeUID); n != nil && n.Status != model.Healthy {
			u.StatusReason = fmt.Sprintf("waiting for node %s, on which %s may still run", n.ID, i.Name)
			return writeUndo(v, w, project, u)
		}
	}
	const reason = "its data is being rolled back"
	for _, i := range writers {
		if s := core.ReplicaIn(v, i); s != nil {
			r.uses.Fleet.BeginRemoval(v, w, s, reason)
		} else {
			r.uses.Fleet.BeginTermination(v, w, i, reason)
		}
	}
	u.Status, u.StatusReason = model.UndoStopping, "stopping the apps"
	return writeUndo(v, w, project, u)
}

// undoWriters returns the instances that must end before an undo switches: all of the project's apps, also without a
// volume, because they write through a database, and all others with a restored volume.
func undoWriters(v View, project string, u *model.ProjectUndo) (all []*model.Instance) {
	for i := range v.Instances() {
		n := v.NodeByUID(i.NodeUID)
		if i.Status == model.Terminated || i.NodeUID != "" && (n == nil || !n.Live()) {
			continue
		}
		mounts := func(o model.UndoVolume) bool { return o.Restored && volumes.IsMounted(i, o.Name) }
		if isMemberOf(v.AppAt(model.AppPath(core.OwnerOf(v, i))), project) ||
			n != nil && slices.ContainsFunc(u.Volumes, mounts) {
			all = append(all, i)
		}
	}
	return all
}

func isReadyToSwitch(v View, project string, u *model.ProjectUndo) bool {
	failed := func(id string) bool { return jobFailure(v, id) != "" }
	return u != nil && u.Status == model.UndoStopping && !slices.ContainsFunc(u.Jobs, failed) &&
		len(undoWriters(v, project, u)) == 0
}

// switchVersion applies the version of an undo and orders the renaming of its volumes, in one commit. If the version
// is refused by now, the undo fails, and the apps start as they were.
func (r *Area) switchVersion(ctx context.Context, project string, u model.ProjectUndo) {
	ctx = model.WithPrincipal(ctx, model.Principal{Name: core.SystemActor.Name})
	t, refusal := r.trySwitch(ctx, project, u)
	if refusal != nil && (ctx.Err() != nil || model.CodeOf(refusal) == model.Unavailable) {
		return
	}
	r.core.CommitIfChanged(ctx, func(v View, w *Writes) error {
		if !isReadyToSwitch(v, project, volumes.RunningUndo(v, project)) {
			return nil
		}
		if refusal != nil {
			return r.failUndo(v, w, project, u, refusal.Error())
		}
		w.Require(r.newChange(t, newPlan()).write)
		backups.InstallStaged(r.uses.Backups, w, u.Jobs)
		w.Require(func(v View, w *Writes) error {
			for _, a := range projects.MembersOf(v, project) {
				apps.DropFallback(v, w, a, "the data of its project was rolled back")
			}
			u.Status, u.StatusReason = model.UndoSwitching, "putting the volumes in place"
			return writeUndo(v, w, project, u)
		})
		return nil
	})
}

func (r *Area) trySwitch(ctx context.Context, project string, u model.ProjectUndo) (*target, error) {
	points := appliedOf(r.core.View(), project).UndoPoints
	k := pointOf(points, u)
	if k < 0 {
		return nil, model.Errorf(model.Conflict, "its undo point has expired")
	}
	t, err := r.undoTarget(ctx, model.RollbackProjectInput{Name: project, RunOneShots: u.RunOneShots}, &points[k])
	if err != nil {
		return nil, err
	}
	t.actor = u.Actor
	return t, r.core.Commits.TryRequired(r.newChange(t, newPlan()).write)
}

// failUndo ends an undo. After its switch the apps stay stopped, because some volumes may have the later data.
func (r *Area) failUndo(v View, w *Writes, project string, u model.ProjectUndo, failure string) error {
	backups.DiscardStaged(r.uses.Backups, v, w, u.Jobs)
	u.StatusReason = "version and data are unchanged: " + failure
	if u.Status == model.UndoSwitching {
		u.StatusReason = "the apps stay stopped until it is repeated: " + failure
	}
	u.Status = model.UndoFailed
	return r.endUndo(v, w, project, u)
}

// endUndo stores the result of an undo, and releases the apps that it has stopped.
func (r *Area) endUndo(v View, w *Writes, project string, u model.ProjectUndo) error {
	reached := volumes.RunningUndo(v, project).Status
	for _, a := range projects.MembersOf(v, project) {
		if reached == model.UndoDownloading || a.Desired != model.WantRunning {
			continue
		}
		a = a.Clone()
		if reached == model.UndoSwitching && u.Status == model.UndoFailed {
			a.Desired = model.WantStopped
		}
		r.uses.Apps.WriteChangedApp(w, a, "the rollback of its data has "+strings.ToLower(string(u.Status)))
	}
	u.EndedAt = new(state.Stamp(r.core.Opts.Now()))
	return writeUndo(v, w, project, u)
}
