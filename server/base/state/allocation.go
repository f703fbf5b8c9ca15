package state

import (
	"encoding/binary"
	"iter"
	"math"

	"github.com/muster-cloud/muster/model"
)

// byFree orders the nodes that take new instances: those with the largest free share come first.
const byFree = "free"

// Allocation sums up the use of a node by its instances. Batches update it with each change of an instance.
type Allocation struct {
	uid             model.NodeUID
	Held            model.Capacity // by instances whose capacity is reserved
	Passing         model.Capacity // the part of Held whose instances are ephemeral or being terminated
	UnreservedMB    int            // memory that these may use beyond their reservations
	Addresses       int            // in use, also by instances that are stopped
	DesiredRevision int64
	// The newest applied report. Older ones are ignored.
	ReportIncarnation, ReportSequence int64

	launching  int    // instances that are PROVISIONING
	wasFailing bool   // no instance has started since the node had LAUNCHES_FAILING; forgotten when the server restarts
	rank       []byte // key of the index byFree; nil: the node takes no new instances
	lostChange int64  // the newest revision for which ChangedOn lacks the instance
}

// IsOnTrial reports whether a node whose launches were failing is busy with its first launch since. Such a node gets no
// second one, or it would fail as many jobs as it has room for each time that its condition expires.
func (u *Allocation) IsOnTrial() bool { return u.wasFailing && u.launching > 0 }

// Allocation returns the Allocation of a node. It is never nil.
func (v View) Allocation(uid model.NodeUID) *Allocation {
	if u := tableUse.get(v, byID, uid); u != nil {
		return u
	}
	return &Allocation{uid: uid}
}

// EmptiestNodes walks the nodes that take new instances, those with the largest free share first.
func (v View) EmptiestNodes() iter.Seq2[*model.Node, *Allocation] {
	return func(yield func(*model.Node, *Allocation) bool) {
		for u := range tableUse.all(v, byFree) {
			if n := v.NodeByUID(u.uid); v.Scope.SeesNode(n) && !yield(n, u) {
				return
			}
		}
	}
}

// allocate writes the allocation of a node, whose row must be up to date.
func (b *Batch) allocate(u *Allocation) {
	u.rank = nil
	if n := b.View.NodeByUID(u.uid); n != nil && n.Status == model.Healthy && n.Schedulable && n.Role == model.Compute {
		taken := 1 - min(max(b.freeShare(n, u.Held), 0), 1)
		u.rank = binary.BigEndian.AppendUint32(nil, uint32(taken*math.MaxUint32))
		u.rank = binary.BigEndian.AppendUint32(u.rank, uint32(u.Held.Instances))
		u.rank = append(u.rank, text(n.ID)...)
	}
	tableUse.put(b, u)
}

func (b *Batch) deallocate(uid model.NodeUID) {
	if u := tableUse.get(b.View, byID, uid); u != nil {
		tableUse.delete(b, u)
	}
}

// account updates the allocations of the nodes that the instance leaves and enters.
func (b *Batch) account(before, after *model.Instance) {
	if before != nil && after != nil && isSmaller(after.Reservation(), before.Reservation()) {
		b.CapacityFreed = true
	}
	if before != nil && before.NodeUID != "" {
		u := *b.View.Allocation(before.NodeUID)
		u.remove(before)
		if u.wasFailing && before.Status == model.Provisioning {
			u.wasFailing = !hasRun(after)
			b.CapacityFreed = true
		}
		b.allocate(&u)
		b.CapacityFreed = b.CapacityFreed || before.Reserved && (after == nil || !after.Reserved)
	}
	if after != nil && after.NodeUID != "" {
		u := *b.View.Allocation(after.NodeUID)
		u.add(after)
		b.allocate(&u)
	}
}

func isPassing(i *model.Instance) bool {
	return i.Reserved && (i.Ephemeral || i.Status == model.Terminating)
}

func hasRun(i *model.Instance) bool {
	return i != nil && (i.Status == model.Running || i.ExitCode != nil)
}

func isSmaller(a, b model.Reservation) bool {
	return a.CPUPercent < b.CPUPercent || a.MemoryMB < b.MemoryMB
}

func (u *Allocation) add(i *model.Instance) {
	if i.Reserved {
		u.Held.CPUPercent += i.Reservation().CPUPercent
		u.Held.MemoryMB += i.Reservation().MemoryMB
		u.Held.Instances++
		u.UnreservedMB += max(i.MemLimitMB-i.Reservation().MemoryMB, 0)
	}
	if isPassing(i) {
		u.Passing.CPUPercent += i.Reservation().CPUPercent
		u.Passing.MemoryMB += i.Reservation().MemoryMB
		u.Passing.Instances++
	}
	if i.Status != model.Terminated {
		u.Addresses++
	}
	if i.Status == model.Provisioning {
		u.launching++
	}
	u.DesiredRevision = max(u.DesiredRevision, i.DesiredRevision)
}

func (u *Allocation) remove(i *model.Instance) {
	if i.Reserved {
		u.Held.CPUPercent -= i.Reservation().CPUPercent
		u.Held.MemoryMB -= i.Reservation().MemoryMB
		u.Held.Instances--
		u.UnreservedMB -= max(i.MemLimitMB-i.Reservation().MemoryMB, 0)
	}
	if isPassing(i) {
		u.Passing.CPUPercent -= i.Reservation().CPUPercent
		u.Passing.MemoryMB -= i.Reservation().MemoryMB
		u.Passing.Instances--
	}
	if i.Status != model.Terminated {
		u.Addresses--
	}
	if i.Status == model.Provisioning {
		u.launching--
	}
}
