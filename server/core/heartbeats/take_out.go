package heartbeats

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// TakeNodeOut sets a node's status and returns the updated node. When the node leaves the registry, its instances
// become LOST, and those that are ephemeral or being removed become TERMINATED.
func (r *Area) TakeNodeOut(
	v View, w *Writes, n *model.Node, s model.NodeStatus, reason string,
) (after *model.Node) {
	after = n.Clone()
	after.Status, after.StatusReason = s, reason
	w.Node(after, reason)
	if after.Live() {
		return after
	}
	for i := range v.InstancesOn(n.UID) {
		if i.Status == model.Terminated || i.Status == model.Lost {
			continue
		}
		lost := i.Clone()
		lost.Reserved, lost.PID, lost.RestartAt = false, nil, nil
		if i.Status == model.Terminating || i.Ephemeral || base.EndsWithService(v, i.ID) {
			lost.Desired = model.WantTerminated
			r.MarkTerminated(lost, "its node "+string(n.ID)+" is gone")
		} else {
			lost.Status, lost.StatusReason = model.Lost, "its node "+string(n.ID)+" is gone: "+reason
		}
		w.Instance(lost, lost.StatusReason)
	}
	return after
}

// MarkTerminated sets i to TERMINATED. An ephemeral instance keeps the reason for which its termination began, and
// otherwise counts as lost.
func (r *Area) MarkTerminated(i *model.Instance, reason string) {
	at := state.Stamp(r.Opts.Now())
	switch {
	case !i.Ephemeral:
		i.StatusReason = reason
	case i.Status != model.Terminating:
		i.Desired, i.StatusReason, i.EndedAt = model.WantTerminated, reason, &at
		i.SetReasonCode(model.BecauseInstanceLost)
	case i.EndedAt == nil:
		i.EndedAt = &at
	}
	i.Status, i.TerminatedAt = model.Terminated, &at
	i.Reserved, i.PID, i.DrainUntil = false, nil, nil
}
