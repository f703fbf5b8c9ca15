package registry

import (
	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// miss updates an instance that is absent from its node's report, although the node must have it.
func (r *Registry) miss(v View, w *Writes, i *muster.Instance) {
	next := i.Clone()
	switch i.Status {
	case muster.Terminating:
		r.terminated(next, "its node confirmed that it is gone")
		next.Lease = 0
	case muster.Unknown:
		r.terminated(next, "its node no longer has it")
	case muster.Stopping:
		now := state.Stamp(r.opts.Now())
		next.Status, next.StatusReason, next.EndedAt = muster.Stopped, missingReason(v, i), &now
		next.Reserved, next.PID, next.DrainUntil = false, nil, nil
	case muster.Provisioning, muster.Running, muster.Lost:
		now := state.Stamp(r.opts.Now())
		next.Status, next.StatusReason, next.EndedAt = muster.Failed, missingReason(v, i), &now
		next.Reserved, next.PID, next.DrainUntil = false, nil, nil
	default:
		return
	}
	w.Instance(next, next.StatusReason)
}

// ran reports whether an instance was running when its node was last heard of.
func ran(i *muster.Instance) bool {
	if i.Status == muster.Lost {
		return i.StartedAt != nil && i.Desired == muster.WantRunning
	}
	return i.Status == muster.Running
}

// missingReason returns why an instance that its node does not have has ended. Only an instance that has run is known
// to have been there.
func missingReason(v View, i *muster.Instance) string {
	if i.StartedAt != nil || i.Status == muster.Running || i.Status == muster.Lost {
		return "its node no longer has it"
	}
	if former := v.Meta().Lineage.Former; len(former) > 0 && i.DesiredRevision <= former[len(former)-1].Revision {
		return "its node does not have it: it was never launched there, or was terminated after the restored backup was created; " +
			"start it or terminate it"
	}
	return "its node does not have it"
}
