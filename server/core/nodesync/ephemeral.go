package nodesync

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// lifetimeLeft returns the lifetime for the assignment of an instance. A node needs it only for the launch.
func lifetimeLeft(instance *model.Instance, now time.Time) time.Duration {
	if instance.ExpiresAt == nil || instance.Status != model.Provisioning {
		return 0
	}
	return max(instance.ExpiresAt.Sub(now), time.Millisecond)
}

// endsEphemeralRun reports whether a report is the first to tell the server that an ephemeral instance has ended.
func endsEphemeralRun(instance *model.Instance, machine *model.InstanceReportInput) bool {
	hasEnded := machine.Status == model.Stopped || machine.Status == model.Failed
	return instance.Ephemeral && instance.EndedAt == nil && hasEnded && machine.Generation == instance.Generation
}

// storeResult stores how an ephemeral instance has ended, and orders its removal.
//
// A command can exit before the order to stop it reaches its node, for example while the server is down. Its own
// result then replaces the reason of that order.
func (r *Area) storeResult(w *Writes, instance *model.Instance, machine *model.InstanceReportInput) {
	why := model.Reason{Code: machine.ReasonCode, Text: machine.Reason}
	// An end without a code is one by a signal, or comes from an agent that sends no codes.
	mayBeStop := why.Code == "" || why.Code == model.BecauseStopped || why.Code == model.BecauseKilledAfterGrace
	if instance.AwaitsResult() && mayBeStop {
		why = model.Reason{Code: instance.ReasonCode(), Text: instance.StatusReason}
	}
	if why.Code == model.BecauseLifetimeExpired && instance.MaxLifetime != nil {
		why = fleet.LifetimeExpired(instance)
	}
	next := fleet.EndedEphemeral(instance, why, r.Opts.Now())
	if why.Code == model.BecauseExited || why.Code == "" {
		next.ExitCode = machine.ExitCode
	}
	next.Output = model.Storable(base.HideOutput(r.View(), machine.Output, instance), model.MaxOutputBytes)
	w.Assign(next, describeInstanceChange(next))
}

// storeResultOfFound is storeResult for an ephemeral instance that had already ended when it was found. No later report
// would mention that end.
func (r *Area) storeResultOfFound(w *Writes, found *model.Instance, machine *model.InstanceReportInput) {
	if !endsEphemeralRun(found, machine) {
		return
	}
	w.Then(func(v View, w *Writes) error {
		r.storeResult(w, v.AnyInstance(found.ID), machine)
		return nil
	})
}

// desiredOnNode returns what a node must do with an instance now.
func desiredOnNode(instance *model.Instance) model.DesiredStatus {
	if instance.AwaitsResult() {
		return model.WantStopped
	}
	return instance.Desired
}

// endEphemeralAfterReboot terminates the ephemeral instances that a node was launching when it rebooted, and that it
// no longer knows. Their commands may have begun, although the containers never reached the disk.
func (r *Area) endEphemeralAfterReboot(w *Writes, uid model.NodeUID, machines []model.InstanceReportInput) {
	reported := map[string]bool{}
	for k := range machines {
		reported[machines[k].Machine] = true
	}
	why := model.Reason{Code: model.BecauseNodeRestarted, Text: "its node was rebooted"}
	w.Then(func(v View, w *Writes) error {
		for instance := range v.InstancesOn(uid) {
			if instance.Ephemeral && instance.Status == model.Provisioning && !reported[instance.Machine] {
				w.Assign(fleet.EndedEphemeral(instance, why, r.Opts.Now()), why.Text)
			}
		}
		return nil
	})
}

// endEphemeralAfterRestore terminates the ephemeral instances that were waiting for a node at the revision of a
// restored backup. They may have run since.
func (r *Area) endEphemeralAfterRestore(v View, w *Writes, revision int64) {
	why := model.Reason{
		Code: model.BecauseInstanceLost,
		Text: "the server was restored from a backup, and the instance may have run since that backup",
	}
	isInBackup := func(instance *model.Instance) bool { return instance.Ephemeral && instance.Revision <= revision }
	for instance := range state.Where(v.InstancesIn(model.Pending), isInBackup) {
		r.fleet.TerminateEphemeral(v, w, instance, why)
	}
}
