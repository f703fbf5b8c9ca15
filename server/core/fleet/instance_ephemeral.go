package fleet

// An ephemeral instance is never STOPPED, FAILED or LOST. Whatever ends it, it becomes TERMINATING at once, and keeps
// the reason until its record is deleted. So it is never a problem, and nothing can start it again.
//
// The termination has two steps, because the removal of a container deletes its output. While the instance awaits its
// result, the node is only told to stop it. When the server has stored the node's report of the end, the node is told
// to remove the instance.

import (
	"cmp"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// TerminateEphemeral begins the termination of an ephemeral instance that may still run, and returns its new record.
func (r *Area) TerminateEphemeral(v View, w *Writes, instance *model.Instance, why model.Reason) *model.Instance {
	next := terminating(instance, why)
	if node := v.NodeByUID(instance.NodeUID); node == nil || !node.Live() {
		r.heartbeats.MarkTerminated(next, why.Text)
		w.Instance(next, why.Text)
		return next
	}
	next.DrainUntil = r.drainInstance(v, instance)
	w.Assign(next, r.WithDrainTime(why.Text, next.DrainUntil))
	return next
}

// EndedEphemeral returns a copy of an ephemeral instance whose run has ended, and which its node must now remove. It
// releases the capacity, so that the next instance in the queue need not wait for the removal.
func EndedEphemeral(instance *model.Instance, why model.Reason, now time.Time) *model.Instance {
	next := terminating(instance, why)
	next.EndedAt = cmp.Or(instance.EndedAt, new(state.Stamp(now)))
	next.Reserved, next.PID, next.DrainUntil = false, nil, nil
	return next
}

func terminating(instance *model.Instance, why model.Reason) *model.Instance {
	next := instance.Clone()
	next.Desired, next.Status, next.StatusReason = model.WantTerminated, model.Terminating, why.Text
	next.SetReasonCode(why.Code)
	return next
}

// terminateExpired terminates the instances that have reached their maxLifetime.
func (r *Area) terminateExpired(v View, w *Writes, now time.Time) {
	for _, instance := range state.ExpiredInstances(v, now) {
		r.TerminateEphemeral(v, w, instance, LifetimeExpired(instance))
	}
}

// LifetimeExpired returns the reason of an instance that has reached its MaxLifetime, which must not be nil.
func LifetimeExpired(instance *model.Instance) model.Reason {
	return model.Reasonf(model.BecauseLifetimeExpired, "it has reached its maximum lifetime of %s", *instance.MaxLifetime)
}

// checkNotEphemeral returns CONFLICT for a request to run an ephemeral instance again.
func checkNotEphemeral(instance *model.Instance) error {
	if !instance.Ephemeral {
		return nil
	}
	return model.Errorf(model.Conflict,
		"instance %s is ephemeral, so it runs only once and cannot be restarted: launch a new one", instance.ID)
}
