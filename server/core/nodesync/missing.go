package nodesync

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// markMissing updates an instance that is absent from its node's report, although the node must have it.
func (r *Area) markMissing(v View, w *Writes, instance *model.Instance) {
	if r.hasLostContainerSinceBackup(v, instance) {
		r.markMountsUnknown(w, instance)
		return
	}
	if instance.Ephemeral && instance.Desired != model.WantTerminated {
		why := model.Reason{Code: model.BecauseInstanceLost, Text: "its node no longer has it"}
		w.Assign(fleet.EndedEphemeral(instance, why, r.Opts.Now()), why.Text)
		return
	}
	next := instance.Clone()
	switch instance.Status {
	case model.Terminating:
		r.heartbeats.MarkTerminated(next, "its node confirmed that it is gone")
		next.Lease = 0
	case model.Unknown:
		r.heartbeats.MarkTerminated(next, "its node no longer has it")
	case model.Stopping:
		now := state.Stamp(r.Opts.Now())
		next.Status = model.Stopped
		next.StatusReason = missingReason(v, instance)
		next.EndedAt = &now
		next.Reserved = instance.Resumes()
		next.PID = nil
		next.DrainUntil = nil
	case model.Provisioning, model.Running, model.Lost:
		now := state.Stamp(r.Opts.Now())
		next.Status = model.Failed
		next.StatusReason = missingReason(v, instance)
		next.EndedAt = &now
		if state.IsDetached(instance) {
			next.Status, next.StatusReason = model.Stopped, "its node has returned"
		}
		next.Reserved = false
		next.PID = nil
		next.DrainUntil = nil
	default:
		if instance.RestartAt == nil {
			return
		}
		next.StatusReason = missingReason(v, instance)
		next.RestartAt, next.Reserved = nil, false // it would start with an empty disk
	}
	w.Instance(next, next.StatusReason)
}

// missingReason returns why an instance that its node does not have has ended. Only an instance that has run is known
// to have been there.
func missingReason(v View, instance *model.Instance) string {
	if instance.StartedAt != nil || instance.Status == model.Running || instance.Status == model.Lost {
		return "its node no longer has it"
	}
	if predatesRestore(v, instance) {
		return "its node does not have it: it was never launched there, " +
			"or was terminated after the restored backup was created; " +
			"start it or terminate it"
	}
	return "its node does not have it"
}

// predatesRestore reports whether the assignment of an instance comes from the backup of the last restore.
func predatesRestore(v View, instance *model.Instance) bool {
	former := v.Meta().Lineage.Former
	return len(former) > 0 && instance.DesiredRevision <= former[len(former)-1].Revision
}

// hasLostContainerSinceBackup reports whether a persistent instance that a report lacks had a container at the restored
// backup. A detach removes that container, and with it the node's only record of the mounts.
func (r *Area) hasLostContainerSinceBackup(v View, instance *model.Instance) bool {
	hadContainer := instance.Root != nil && !instance.Root.New && !state.IsDetached(instance)
	if !hadContainer || instance.Resumes() || instance.HasUnknownMounts() {
		return false
	}
	switch instance.Status {
	case model.Terminating, model.Terminated, model.Unknown:
		return false
	}
	return predatesRestore(v, instance) && r.heartbeats.Beats.OwesReport(instance.NodeUID)
}

// markMountsUnknown leaves an instance down until a person has checked its mounts.
func (r *Area) markMountsUnknown(w *Writes, instance *model.Instance) {
	next := instance.Clone()
	next.Status = model.Failed
	if instance.Status == model.Stopping || instance.Status == model.Stopped {
		next.Status = model.Stopped
	}
	next.StatusReason = "its node no longer has its container, so its volumes may have changed since the server's " +
		"backup: check its mounts before you start it"
	next.SetReasonCode(model.BecauseMountsUnknown)
	volumes.SetMountsUnknown(next, true)
	next.EndedAt = cmp.Or(instance.EndedAt, new(state.Stamp(r.Opts.Now())))
	next.PID, next.DrainUntil, next.RestartAt = nil, nil, nil
	next.Reserved = false
	w.Instance(next, next.StatusReason)
}
