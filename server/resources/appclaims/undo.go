package appclaims

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

func appliedOf(v View, project string) model.AppliedProject {
	return base.ValueOrZero(base.ValueOrZero(state.Projects.Get(v.Unrestricted(), strings.ToLower(project))).Applied)
}

// PendingUndoPoint returns the backup for which the rollouts of a project wait, or nil.
func PendingUndoPoint(v View, project string) *model.UndoPoint {
	applied := appliedOf(v, project)
	if b := applied.StartBackup; b != nil && b.Status == model.JobRunning {
		return new(appstate.PointOfStart(b))
	}
	if points := applied.UndoPoints; len(points) > 0 && points[0].Status == model.JobRunning {
		return &points[0]
	}
	return nil
}

// VersionsSinceUndo returns the retained versions of a project that its last undo and later deployments have applied,
// newest first. It returns none if the project has no record of an undo.
func VersionsSinceUndo(v View, project string) []*model.ProjectVersion {
	first := versionOfLastUndo(appliedOf(v, project))
	if first == 0 {
		return nil
	}
	return slices.DeleteFunc(appstate.VersionsOf(v, project), func(version *model.ProjectVersion) bool {
		return version.Number < first
	})
}

// versionOfLastUndo returns the number of the version that the last undo has applied, or 0. The next deployment clears
// the undo itself. But as long as a volume that the undo has set aside exists, the project remembers which version wrote
// that volume, and the undo has applied the following one.
func versionOfLastUndo(applied model.AppliedProject) (number int) {
	if applied.Undo != nil && applied.Undo.Status == model.UndoSucceeded {
		return applied.Version
	}
	for _, writer := range applied.KeptVersions {
		number = max(number, writer+1)
	}
	return number
}

func findUndoPoints(v View, near claims.Subject) (found []*claims.Operation) {
	projects := near.Projects
	if near.Cluster {
		projects = nil
		for name := range state.Projects.Tagged(v, appstate.PinsForUndo.Is(appstate.PendingPoint)) {
			projects = append(projects, name)
		}
	}
	for _, project := range projects {
		if point := PendingUndoPoint(v, project); point != nil {
			found = append(found, undoPointOperation(v, project, point))
		}
	}
	return found
}

func undoPointOperation(v View, project string, point *model.UndoPoint) *claims.Operation {
	o := &claims.Operation{Record: project, Jobs: point.Jobs}
	o.ID, o.Kind = "backup:"+project, model.OperationBackup
	o.Subject, o.Project = project, project
	o.Summary = project + " is being backed up before its update"
	o.Step, o.StartedAt = "backing up", point.ExpiresAt.Add(-model.UndoPeriod)
	o.Actor = base.ValueOrZero(appstate.ProjectVersions.Get(v, appstate.VersionKey(project, point.Before))).Actor
	for _, id := range point.Jobs {
		if j := appstate.VolumeJob(v, id); j != nil && j.Status == model.JobWaiting {
			o.Step, o.WaitsFor = "waiting for its turn", j.StatusReason
		}
	}
	if point.Before > 0 {
		o.CancelCommand = "muster project rollback " + project
	} else if len(point.Jobs) > 0 {
		o.CancelCommand = "muster volume cancel " + point.Jobs[0]
	}
	if point.Before == 0 && point.OneOffImage != "" {
		o.Summary = project + " is being backed up before a command with a new image"
	}
	o.Hold(claims.Protects, claims.Project(project))
	return o
}

func findUndos(v View, _ claims.Subject) (found []*claims.Operation) {
	for name, p := range state.Projects.Tagged(v, appstate.Undoing) {
		if o := undoOperation(v, name, p.Applied); o != nil {
			found = append(found, o)
		}
	}
	return found
}

// undoOperation returns nil once the undo has ended and its apps have started.
func undoOperation(v View, project string, p *model.AppliedProject) *claims.Operation {
	u, members := p.Undo, membersOf(v, project)
	o := &claims.Operation{Record: project, Jobs: u.Jobs}
	o.ID, o.Kind = "undo:"+project, model.OperationUndo
	o.Subject, o.Project = project, project
	o.Summary = fmt.Sprintf("%s is returning to version %d with its data", project, u.Version)
	o.Step, o.Actor, o.StartedAt = u.StatusReason, u.Actor, u.CreatedAt
	if u.EndedAt != nil {
		version := base.ValueOrZero(appstate.ProjectVersions.Get(v, appstate.VersionKey(project, p.Version)))
		isStarting := u.Status == model.UndoSucceeded && !version.Completed
		if !isStarting && !restartsSince(members, *u.EndedAt) {
			return nil
		}
		o.Jobs, o.Step = nil, "starting the apps"
		holdStopped(o, members)
		return o
	}
	var restored claims.Subject
	for _, volume := range u.Volumes {
		if volume.Restored {
			restored.Volumes = append(restored.Volumes, volume.Name)
		}
	}
	o.LostNode = nodeLostByUndo(v, u, members)
	o.Hold(claims.Locks, claims.Project(project))
	if u.Status != model.UndoSwitching {
		o.CancelCommand = "muster volume cancel " + u.Jobs[0]
	} else if o.LostNode != nil {
		o.CancelCommand = "muster operations " + o.ID + " --cancel"
	}
	if u.Status == model.UndoDownloading {
		o.Next = claims.NeedOf(claims.StopForUndo, restored)
		return o
	}
	o.Hold(claims.Swaps, claims.Project(project).And(restored))
	holdStopped(o, members)
	return o
}

// nodeLostByUndo returns a node that is not HEALTHY, and has yet to work for an undo or to stop a replica; or nil.
func nodeLostByUndo(v View, u *model.ProjectUndo, members []*model.App) *model.Node {
	for _, id := range u.Jobs {
		if j := appstate.VolumeJob(v, id); j != nil && !j.Ended() && claims.LostNode(v, j.NodeUID) != nil {
			return v.NodeByUID(j.NodeUID)
		}
	}
	if u.Status == model.UndoSwitching {
		return nil
	}
	for _, a := range members {
		for s := range v.ReplicasOf(a.ID) {
			n := claims.LostNode(v, state.NodeOf(v.AnyInstance(s.InstanceID)))
			if n != nil && n.Live() && !s.Gone() && !s.Replica.Abandoned {
				return n
			}
		}
	}
	return nil
}
