package volumes

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// CheckNotMoving refuses to change an app, which may be nil, while it moves or its data is rolled back.
func CheckNotMoving(v View, a *model.App) error {
	if a == nil {
		return nil
	}
	if m := v.MoveOf(a); m != nil && m.Locks() {
		return BeingMoved(core.AppPath(a), m)
	}
	if a.Member != nil {
		return CheckNoUndo(v, a.Project)
	}
	return nil
}

// BeingMoved returns CONFLICT for something that a move locks.
func BeingMoved(subject string, m *state.Move) error {
	return model.Errorf(model.Conflict, "%s is being moved to %s: wait for that, or run muster project move %s "+
		"--cancel", subject, m.To, m.Project)
}

// MoveOf returns the move that locks a volume, or nil.
func MoveOf(v View, name string) *state.Move {
	v.Scope = state.Scope{}
	for _, m := range state.Moves.From(v, "") {
		if m.Locks() && m.HasVolume(name) {
			return m
		}
	}
	return nil
}

// WhyMoving returns why a move keeps a new instance from one of its volumes, or "". During the first copy, the replicas
// of the move may still be replaced.
func WhyMoving(v View, i *model.Instance) string {
	for _, name := range NamesOf(i.Volumes) {
		m := MoveOf(v, name)
		if m == nil {
			continue
		}
		if project, app := core.OwnerOf(v, i); m.Holds() || app == "" || project != m.Project ||
			m.Replica(i.Name) == nil {
			return fmt.Sprintf("the volume %s is being moved", name)
		}
	}
	return ""
}

// whyHeld returns why a move or an undo keeps a new replica from starting, or "".
func whyHeld(v View, a *model.App, i *model.Instance) string {
	if m := v.MoveOf(a); m != nil && m.Holds() && m.Replica(i.Name) != nil {
		return "its project is being moved to " + string(m.To)
	}
	if a.Member != nil && IsStoppedByUndo(v, a.Project) {
		return "the data of its project is being rolled back"
	}
	return WhyMoving(v, i)
}

// IsNeededByMove reports whether a move reads volumes of a node, or may have to start replicas there again.
func IsNeededByMove(v View, n *model.Node) bool {
	for _, m := range state.Moves.From(v, "") {
		leaves := slices.ContainsFunc(m.Volumes, func(o model.MovedVolume) bool { return o.From == n.ID })
		if leaves && (m.Locks() || m.Status == model.MoveReturning) {
			return true
		}
	}
	return false
}

// awaitsProjectData reports whether an app waits for a move, or for the recovery of several apps.
func awaitsProjectData(v View, a *model.App) bool {
	if m := v.MoveOf(a); m != nil && m.Holds() {
		return true
	}
	for j := range v.OpenVolumeJobs() {
		if j.Kind != model.RestoreJob || !j.Volumes[0].Joint {
			continue
		}
		for _, set := range SetsOf(v, a) {
			if slices.ContainsFunc(set.Mounted, func(name string) bool { return IsInJob(j, name) }) {
				return true
			}
		}
	}
	return false
}
