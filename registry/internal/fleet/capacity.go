package fleet

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// usedCapacity returns the capacity of a node that placement counts as taken.
func (r *Area) usedCapacity(v View, n *model.Node, u *state.Allocation) model.Capacity {
	taken := u.Held
	if u.UnreservedMB == 0 {
		return taken
	}
	taken.MemoryMB += r.overuseOn(v, n, u)
	if taken != u.Held {
		r.retriesWaiting.Store(true)
	}
	return taken
}

// overuse is the memory that the instances of a node use beyond their reservations. It is cached until a change of an instance replaces the allocation, or a measurement replaces the usage.
type overuse struct {
	allocation *state.Allocation
	usage      any
	mb         int
}

func (r *Area) overuseOn(v View, n *model.Node, u *state.Allocation) int {
	now := overuse{allocation: u, usage: r.heartbeats.UsageOf(n.UID)}
	stored, _ := r.overuses.Load(n.ID)
	if last, _ := stored.(overuse); last.allocation == u && last.usage == now.usage {
		return last.mb
	}
	v.Scope = state.Scope{}
	for i := range v.InstancesOn(n.UID) {
		if i.Reserved {
			now.mb += r.CountedMemory(i) - i.Reservation().MemoryMB
		}
	}
	r.overuses.Store(n.ID, now)
	return now.mb
}

// CountedMemory returns the larger of the memory that an instance has reserved and has recently used, in MiB.
func (r *Area) CountedMemory(i *model.Instance) int {
	return max(i.Reservation().MemoryMB, r.RecentMemory(i))
}

// RecentMemory returns the memory that an instance has recently used, in MiB; 0 if that is not known.
func (r *Area) RecentMemory(i *model.Instance) int {
	if u := r.heartbeats.UsageOf(i.NodeUID); u != nil {
		return min(u.Memory[i.Machine].RecentMB, i.MemLimitMB)
	}
	return 0
}

// limitToNode replaces model.NoLimit by what the node offers, which agents of every version can apply.
func limitToNode(i *model.Instance, n *model.Node) {
	if i.CPULimit == model.NoLimit {
		i.CPULimit = 100 * n.CPUCount
	}
	if i.MemLimitMB == model.NoLimit {
		i.MemLimitMB = n.MemoryMB
	}
	i.Type = model.TypeFor(i.CPULimit, i.MemLimitMB)
}

// PlaceOnFreedMemory places the waiting instances that fit because others use less memory now, or because a replica
// no longer needs its capacity. No commit marks that moment, so it has to be called regularly.
func (r *Area) PlaceOnFreedMemory(ctx context.Context) {
	if !r.retriesWaiting.Swap(false) {
		return
	}
	full, before := map[string]bool{}, r.View()
	for waiting := range before.InstancesIn(model.Pending) {
		need := needKey(before, waiting)
		if full[need] || r.PlaceInstance(r.View(), waiting.Clone()).Node == nil {
			full[need] = true
			continue
		}
		r.retriesWaiting.Store(true) // the commit may fail
		r.CommitStep(ctx, "place "+string(waiting.ID), func(v View, w *Writes) error {
			i := v.AnyInstance(waiting.ID)
			if i == nil || i.Status != model.Pending {
				return nil
			}
			placed := i.Clone()
			verdict := r.PlaceInstance(v, placed)
			if verdict.Node != nil {
				w.Assign(placed, "placed on a node")
			}
			return nil
		})
	}
}
