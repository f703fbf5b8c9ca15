package fleet

import (
	"context"
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// StartInstance starts an instance that was stopped or has failed, on its node and with a new generation. It changes
// nothing if the instance runs.
func (r *Area) StartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning, model.Pending:
			return i, nil
		case model.Stopped, model.Failed:
			return r.startGeneration(v, w, i, "a start was requested")
		}
		return nil, wrongStatusError(i, "started")
	})
}

// RestartInstance stops an instance and starts it with a new generation.
func (r *Area) RestartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning, model.Stopped, model.Failed:
			return r.startGeneration(v, w, i, "a restart was requested")
		}
		return nil, wrongStatusError(i, "restarted")
	})
}

// startGeneration starts a new generation of an instance on its node.
func (r *Area) startGeneration(v View, w *Writes, i *model.Instance, reason string) (*model.Instance, error) {
	next, err := r.nextGeneration(v, i)
	if err != nil {
		return nil, err
	}
	w.Assign(next, r.withDrainTime(reason, next.DrainUntil))
	return next, nil
}

// nextGeneration returns an instance as it is at its next start. NO_CAPACITY: it had released its capacity, and no
// longer fits.
func (r *Area) nextGeneration(v View, i *model.Instance) (*model.Instance, error) {
	if i.NodeUID == "" {
		return nil, model.Errorf(model.Conflict,
			"instance %s was never placed on a node: terminate it and launch a new one", i.ID)
	}
	if i.ReasonCode() == model.BecauseLeaseExpired && i.Lease == 0 { // it was adopted after a restore
		return nil, model.Errorf(model.Conflict,
			"instance %s was a replica of an exclusive app, which replaces it: terminate it", i.ID)
	}
	if err := checkRootStart(v, i); err != nil {
		return nil, err
	}
	next := i.Clone()
	applyNextSize(next)
	if !i.Reserved {
		again := RequestedSize(next)
		again.Pinned, again.Selector, again.Mounts.Homes = i.NodeUID, nil, volumes.HomeNodes(v, i)
		again.Reserved = claims.ReservedRoom(v, i)
		isReturning := core.ReplicaIn(v, i) != nil || i.Resumes()
		again.DespiteCordon = isReturning && TakesReplicasBack(v.NodeByUID(i.NodeUID))
		if verdict := r.ChooseNode(v, again); verdict.Node == nil {
			return nil, NoCapacityError(next, verdict)
		}
	}
	if err := r.network.RenewAddress(v, next); err != nil {
		return nil, err
	}
	next.DrainUntil = r.drainInstance(v, i)
	next.Generation++
	next.Machine = core.MachineName(v, next)
	if next.Root != nil {
		attach(v, next)
	}
	next.Status, next.StatusReason, next.Desired, next.Reserved = model.Provisioning, "", model.WantRunning, true
	next.PID, next.ExitCode, next.StartedAt, next.EndedAt, next.Output = nil, nil, nil, nil, ""
	next.RestartAt, next.Restarts, next.Rescue = nil, 0, false
	next.DetachedVolumes = nil
	return next, nil
}

// StopInstance stops an instance, which keeps its id and its disk. If it has ended already, only its desired state
// changes.
func (r *Area) StopInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning:
		case model.Stopping, model.Stopped, model.Failed:
			if i.Desired == model.WantStopped && !i.Resumes() {
				return i, nil
			}
		default:
			return nil, wrongStatusError(i, "stopped")
		}
		return r.beginStop(v, w, i, "a stop was requested"), nil
	})
}

// beginStop orders a node to stop an instance after its services have drained.
func (r *Area) beginStop(v View, w *Writes, i *model.Instance, reason string) *model.Instance {
	next := i.Clone()
	next.Desired, next.DrainUntil = model.WantStopped, r.drainInstance(v, i)
	cancelStart(next)
	reason = r.withDrainTime(reason, next.DrainUntil)
	if i.Status == model.Running || i.Status == model.Provisioning {
		next.Status, next.StatusReason = model.Stopping, reason
	}
	w.Assign(next, reason)
	return next
}

// TerminateInstance deletes an instance and its disk, but no root volume. The instance is TERMINATING until its node
// confirms that nothing of it is left.
func (r *Area) TerminateInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		if err := checkUnprotected(i); err != nil {
			return nil, err
		}
		if state.IsPendingClone(i) {
			return nil, claims.OfClone(v, i).Refusal()
		}
		if err := hosts.CheckTermination(v, i); err != nil {
			return nil, err
		}
		return r.BeginTermination(v, w, i, "termination was requested"), nil
	})
}

// BeginTermination deletes an instance, unless its termination has begun.
func (r *Area) BeginTermination(v View, w *Writes, i *model.Instance, reason string) *model.Instance {
	if i.Status == model.Terminating || i.Status == model.Terminated {
		return i
	}
	if state.IsPersistent(i) {
		volumes.NoteRootMounts(w, i, r.Opts.Now())
	}
	next := i.Clone()
	next.Desired = model.WantTerminated
	cancelStart(next)
	n := v.NodeByUID(i.NodeUID)
	if n == nil || !n.Live() {
		r.heartbeats.MarkTerminated(next, reason)
		w.Instance(next, next.StatusReason)
		return next
	}
	next.DrainUntil = r.drainInstance(v, i)
	next.Status, next.StatusReason = model.Terminating, r.withDrainTime(reason, next.DrainUntil)
	w.Assign(next, next.StatusReason)
	return next
}

// AdoptInstance takes an UNKNOWN instance and its services under management. It is then treated like an instance that
// was launched here, and keeps running or stays stopped as it was found. For a managed instance, it adopts the UNKNOWN
// services in it.
func (r *Area) AdoptInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		if i.Status != model.Unknown {
			adoptedAny, err := r.adoptServices(v, w, i)
			if adoptedAny || err != nil {
				return i, err
			}
			return nil, model.Errorf(model.Conflict,
				"instance %s is %s: only UNKNOWN instances can be adopted", i.ID, i.Status)
		}
		next := i.Clone()
		next.Status, next.StatusReason, next.Desired = model.Running, "adopted", model.WantRunning
		if !i.Reserved {
			next.Status, next.Desired = model.Stopped, model.WantStopped
		}
		w.Assign(next, "adopted")
		_, err := r.adoptServices(v, w, next)
		return next, err
	})
}

// changeInstance runs a mutation of one instance in the caller's scope.
func (r *Area) changeInstance(
	ctx context.Context, id model.InstanceID, change func(View, *Writes, *model.Instance) (*model.Instance, error),
) (*model.Instance, int64, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return nil, 0, err
	}
	var out *model.Instance
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = state.ScopeOf(ctx)
		id, err := core.ResolveInstanceID(v, id)
		if err != nil {
			return err
		}
		i := v.Instance(id)
		if i == nil {
			return core.InstanceNotFound(id)
		}
		out, err = change(v, w, i)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// wrongStatusError returns CONFLICT for an action that the status of an instance rules out, with the next step. verb is a past participle, such as "started".
func wrongStatusError(i *model.Instance, verb string) *model.Error {
	advice := fmt.Sprintf("muster why %s shows what it waits for", i.ID)
	switch i.Status {
	case model.Unknown:
		advice = fmt.Sprintf("run muster instance adopt %s first", i.ID)
		if i.ReasonCode() == model.BecauseFormerReplica {
			advice = fmt.Sprintf("run muster instance terminate %s to let its app take over", i.ID)
		}
	case model.Lost:
		if i.Root != nil {
			advice = fmt.Sprintf("wait for its node, or run muster instance recover %s", i.ID)
		}
	case model.Terminating, model.Terminated:
		advice = "launch a new one"
	}
	return model.Errorf(model.Conflict, "instance %s is %s and cannot be %s: %s", i.ID, i.Status, verb, advice)
}
