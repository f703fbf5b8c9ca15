package fleet

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// usedCapacity returns the capacity of a node that placement counts as taken.
func (r *Area) usedCapacity(v View, node *model.Node, allocation *state.Allocation) model.Capacity {
	taken := allocation.Held
	if allocation.UnreservedMB == 0 {
		return taken
	}
	taken.MemoryMB += r.overuseOn(v, node, allocation)
	if taken != allocation.Held {
		r.retriesWaiting.Store(true)
	}
	return taken
}

// overuse is the memory that the instances of a node use beyond their reservations. It is cached until a change of an
// instance replaces the allocation, or a measurement replaces the usage.
type overuse struct {
	allocation *state.Allocation
	usage      any
	mb         int
}

func (r *Area) overuseOn(v View, node *model.Node, allocation *state.Allocation) int {
	current := overuse{allocation: allocation, usage: r.heartbeats.UsageOf(node.UID)}
	stored, _ := r.overuses.Load(node.ID)
	if last, _ := stored.(overuse); last.allocation == allocation && last.usage == current.usage {
		return last.mb
	}
	for instance := range v.Unrestricted().InstancesOn(node.UID) {
		if instance.Reserved {
			current.mb += r.CountedMemory(instance) - instance.Reservation().MemoryMB
		}
	}
	r.overuses.Store(node.ID, current)
	return current.mb
}

// CountedMemory returns the larger of the memory that an instance has reserved and has recently used, in MiB.
func (r *Area) CountedMemory(instance *model.Instance) int {
	return max(instance.Reservation().MemoryMB, r.RecentMemory(instance))
}

// RecentMemory returns the memory that an instance has recently used, in MiB; 0 if that is not known.
func (r *Area) RecentMemory(instance *model.Instance) int {
	if usage := r.heartbeats.UsageOf(instance.NodeUID); usage != nil {
		return min(usage.Memory[instance.Machine].RecentMB, instance.MemLimitMB)
	}
	return 0
}

// limitToNode replaces model.NoLimit by what the node offers, which agents of every version can apply.
func limitToNode(instance *model.Instance, node *model.Node) {
	if instance.CPULimit == model.NoLimit {
		instance.CPULimit = 100 * node.CPUCount
	}
	if instance.MemLimitMB == model.NoLimit {
		instance.MemLimitMB = node.MemoryMB
	}
	instance.Type = model.TypeFor(instance.CPULimit, instance.MemLimitMB)
}

// PlaceOnFreedMemory places the waiting instances that fit because others use less memory now, a replica no longer
// needs its capacity, or an address has become free. No commit marks that moment, so it has to be called regularly.
func (r *Area) PlaceOnFreedMemory(ctx context.Context) {
	if !r.retriesWaiting.Swap(false) {
		return
	}
	full := map[string]bool{}
	before := r.View()
	for waiting := range before.InstancesIn(model.Pending) {
		need := needKey(before, waiting)
		if full[need] || r.PlaceInstance(r.View(), waiting.Clone()).Node == nil {
			full[need] = true
			continue
		}
		r.retriesWaiting.Store(true) // the commit may fail
		r.CommitStep(ctx, "place "+string(waiting.ID), func(v View, w *Writes) error {
			instance := v.AnyInstance(waiting.ID)
			if instance == nil || instance.Status != model.Pending {
				return nil
			}
			placed := instance.Clone()
			verdict := r.PlaceInstance(v, placed)
			if verdict.Node != nil {
				w.Assign(placed, "placed on a node")
			}
			return nil
		})
	}
}
