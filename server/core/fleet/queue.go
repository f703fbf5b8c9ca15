package fleet

// An instance waits as PENDING if its launch has `queue`, or if it only has to wait for a terminated writer of its
// volumes. For an ephemeral instance, waiting is the purpose of the queue and no problem, as long as its turn will come.
// The record says so by the code BecauseQueued, so that queries and events agree without asking the scheduler.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/scheduler"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// writerPatience limits the wait of a launch without `queue` for the previous writer of its volumes. It is longer than
// any stop can take.
const writerPatience = model.MaxStopGrace + 10*time.Minute

// enqueue makes a new instance PENDING after no node has taken it, or returns why it must not wait.
func (r *Area) enqueue(
	v View, instance *model.Instance, service *model.Service, isQueued bool, verdict scheduler.Verdict,
) error {
	mayWait := isQueued && !verdict.Never
	isStillWritten := volumes.WhyStillWritten(v, "", instance) != ""
	if !mayWait && !isStillWritten {
		return NoCapacityError(instance, verdict)
	}
	later := r.nodeAfterOthers(v, instance, service)
	if !mayWait {
		if later == nil {
			return NoCapacityError(instance, verdict)
		}
		instance.QueueDeadline = new(instance.CreatedAt.Add(writerPatience))
		if !v.Scope.All() { // the queue knows no scopes
			instance.PinnedNode = later.UID
		}
	}
	if waiting := base.Count(v.Unrestricted().InstancesIn(model.Pending)); waiting >= r.Opts.MaxPending {
		return base.LimitError("max-pending",
			"%d instances already wait for a node: add nodes, or terminate some of these instances", waiting)
	}
	instance.Status = model.Pending
	setWaitingReason(instance, later != nil && (instance.Ephemeral || isStillWritten))
	return nil
}

// nodeAfterOthers returns a node that could take an instance once its ephemeral and terminated instances have ended, or
// nil. service may be nil.
func (r *Area) nodeAfterOthers(v View, instance *model.Instance, service *model.Service) *model.Node {
	need := lastingNeed(v, instance, append(state.LiveServicesOf(v, instance.ID), service))
	emptied := func(yield func(scheduler.Candidate) bool) {
		for candidate := range r.EmptiestNodes(v, need.Pinned) {
			passing := v.Allocation(candidate.Node.UID).Passing
			candidate.Used.CPUPercent -= passing.CPUPercent
			candidate.Used.MemoryMB -= passing.MemoryMB
			candidate.FreeAddresses += passing.Instances
			candidate.IsOnTrial = false
			if !yield(candidate) {
				return
			}
		}
	}
	return scheduler.Choose(need, emptied, r.Opts.Scheduler)
}

// setWaitingReason gives a copy of a PENDING instance its reason.
func setWaitingReason(instance *model.Instance, getsItsTurn bool) {
	why := model.Reason{Text: "no node fits yet"}
	if getsItsTurn {
		why = model.Reason{Code: model.BecauseQueued, Text: "it waits for other instances to end"}
	}
	instance.StatusReason = why.Text
	instance.SetReasonCode(why.Code)
}

// turnTaking returns Instance.TakesTurnsAt for a launch.
func turnTaking(ctx context.Context, input *model.LaunchInstanceInput, mounts []model.VolumeMount) (sources []string) {
	if !input.Ephemeral || !input.Queue {
		return nil
	}
	for _, mount := range mounts {
		source := mount.Name + mount.HostPath
		sharing := model.Warning{Code: model.WarnVolumeShared}.AsRisk(source)
		if !mount.ReadOnly && !mount.Shared && !base.HasConsent(ctx, sharing) {
			sources = append(sources, source)
		}
	}
	return sources
}

// PlacePending places the waiting instances that fit now, in order of their ids, each in its own mutation. Capacity
// only shrinks in this loop, so equal requirements that did not fit once are not tried again.
func (r *Area) PlacePending(batch *state.Batch) {
	waiting := slices.Collect(batch.View.InstancesIn(model.Pending))
	getsItsTurn := map[string]bool{} // by the requirements that did not fit
	for _, instance := range waiting {
		need := needKey(batch.View, instance)
		if turn, isFull := getsItsTurn[need]; isFull && !hasOutdatedReason(instance, turn) {
			continue
		}
		next := instance.Clone()
		err := batch.Run(base.SystemActor, func(v View, w *Writes) error {
			if _, isFull := getsItsTurn[need]; !isFull {
				if r.PlaceInstance(v, next).Node != nil {
					w.Assign(next, "placed on a node")
					return nil
				}
				getsItsTurn[need] = r.nodeAfterOthers(v, instance, nil) != nil
			}
			if hasOutdatedReason(instance, getsItsTurn[need]) {
				setWaitingReason(next, getsItsTurn[need])
				w.Instance(next, next.StatusReason)
			}
			return nil
		})
		if err != nil {
			r.Logger.Error("cannot place a waiting instance", "instance", instance.ID, "err", err)
		}
	}
	batch.CapacityFreed = false
}

// hasOutdatedReason reports whether the record of a PENDING instance is wrong about its turn. Only an ephemeral instance
// returns to BecauseQueued, because another one could wait for ever behind the jobs of a pool.
func hasOutdatedReason(instance *model.Instance, getsItsTurn bool) bool {
	if instance.ReasonCode() == model.BecauseQueued {
		return !getsItsTurn
	}
	return getsItsTurn && instance.Ephemeral
}

// needKey returns a text that is equal for waiting instances with equal requirements.
func needKey(v View, instance *model.Instance) string {
	services := state.LiveServicesOf(v, instance.ID)
	var ports []model.PortMapping
	for _, service := range services {
		ports = append(ports, service.Ports()...)
	}
	features := base.PlacementFeatures(v, instance, services...)
	// fmt prints maps in sorted order.
	return fmt.Sprint(RequestedSize(instance), ports, features, devicesOf(services),
		instance.Confined, instance.SuitsUserNamespace(), instance.Volumes, instance.TakesTurnsAt)
}
