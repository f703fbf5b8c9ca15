package appclaims

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

func findMoves(v View, _ claims.Subject) (found []*claims.Operation) {
	for _, m := range appstate.Moves.From(v, "") {
		if m.EndedAt == nil {
			found = append(found, OfMove(v, m))
		}
	}
	return found
}

// OfMove returns the operation of a move that has not ended. It has no LostNode, because a move ends by itself
// when it loses one.
func OfMove(v View, m *appstate.Move) *claims.Operation {
	o := &claims.Operation{Record: appstate.MoveKey(m)}
	o.ID, o.Kind = "move:"+o.Record, model.OperationMove
	o.Subject, o.Project = m.Project, m.Project
	o.Summary = fmt.Sprintf("%s is being moved to %s", m.Project, m.To)
	o.Step, o.Actor, o.StartedAt = m.StatusReason, m.Actor, m.CreatedAt
	o.Progress = &model.OperationProgress{Done: m.Transferred, Unit: model.ProgressBytes}
	for _, c := range m.Copies {
		o.Jobs = append(o.Jobs, c.Receive, c.Send)
	}
	var moving, sources claims.Subject
	for _, r := range m.Replicas {
		moving = moving.And(claims.OwnedReplica(r.AppID, r.Name))
	}
	for _, volume := range m.Volumes {
		moving.Volumes = append(moving.Volumes, volume.Name)
		o.Progress.Total += base.ValueOrZero(volume.Size)
		if n := v.LiveNode(string(volume.From)); n != nil && !slices.Contains(sources.Nodes, n.UID) {
			sources.Nodes = append(sources.Nodes, n.UID)
		}
	}
	if m.CanReturn() {
		o.CancelCommand = "muster project move " + m.Project + " --cancel"
	}
	if m.SwitchedAt != nil {
		o.Destination = m.Target
	}
	holdMoving(o, v, m, moving, sources)
	if i := v.AnyInstance(m.Instance); i != nil {
		describeInstanceMove(o, m, i)
	}
	return o
}

func describeInstanceMove(o *claims.Operation, m *appstate.Move, i *model.Instance) {
	o.Subject = i.Name
	o.Summary = fmt.Sprintf("instance %s is being moved to %s", i.Name, m.To)
	if m.Status == model.MoveReturning {
		o.Summary = "instance " + i.Name + " is starting again after a failed move"
	}
	if m.CanReturn() {
		o.CancelCommand = "muster operations " + o.ID + " --cancel"
		o.Arriving, o.Arrival = []*model.Instance{i}, m.Target
	}
}

func holdMoving(o *claims.Operation, v View, m *appstate.Move, moving, sources claims.Subject) {
	all := moving.And(sources).And(claims.Node(m.Target))
	switch m.Status {
	case model.MoveCopying:
		o.Hold(claims.Locks, moving.And(sources))
		o.Hold(claims.Prepares, all)
		o.Next = claims.NeedOf(claims.Stop, Data(v, moving.Volumes...))
		return
	case model.MoveStarting:
		o.Hold(claims.Downs, claims.Project(o.Record).And(claims.Node(m.Target)))
	case model.MoveReturning:
		o.Summary = "the apps of " + m.Project + " are starting again after a failed move"
		o.Hold(claims.Downs, claims.Project(o.Record).And(sources))
	default:
		o.Hold(claims.Locks, moving.And(sources))
		o.Hold(claims.Swaps, all)
		// No migration may begin, also of an app that does not move.
		o.Hold(claims.Replaces|claims.Downs, claims.Project(o.Record))
	}
	o.Stopped = moving
}

// Destination returns the node on which a move has to start a replica that it has stopped, or nil.
func Destination(v View, a *model.App, name string) *model.Node {
	m := appstate.MoveOf(v, a)
	if m == nil || m.Replica(name) == nil {
		return nil
	}
	switch m.Status {
	case model.MoveStarting:
		return v.NodeByUID(m.Target)
	case model.MoveReturning:
		return v.LiveNode(string(m.Replica(name).From))
	}
	return nil
}
