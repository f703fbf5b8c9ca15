package registry

import (
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// grants records when each node last fetched its assignments, which renews the leases of its instances. The node counts
// a lease from the time of its request, so the lease always ends earlier there than here. See decision 0051.
type grants struct {
	mu     sync.Mutex
	opened time.Time // an earlier server may have granted leases until then
	last   map[model.NodeUID]time.Time
}

// stamp must be called before the state is read for the assignments. Then a grant is either recorded before a lease is
// found to have expired, or its assignments already order the removal.
func (g *grants) stamp(uid model.NodeUID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.last == nil {
		g.last = map[model.NodeUID]time.Time{}
	}
	g.last[uid] = time.Now()
}

func (g *grants) forget(uid model.NodeUID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.last, uid)
}

// expired reports whether the last lease that an instance can have received is over.
func (g *grants) expired(i *model.Instance) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(later(g.opened, g.last[i.NodeUID])) >= withMargin(i.Lease)
}

// withMargin adds what the node's clock may be slower, and the time to kill the instance.
func withMargin(lease time.Duration) time.Duration { return lease + lease/20 + time.Second }

// leaseTerm returns the lease of new replicas. It ends shortly before the replicas of a silent node are replaced, and
// outlasts two lost heartbeats.
func (r *Registry) leaseTerm() time.Duration {
	o := r.opts
	return max((o.Liveness.UnhealthyAfter+o.ReplaceAfter)/12*11, 4*o.Liveness.Interval)
}

// fenceable reports whether a removed replica holds a lease that has expired. The removal must be committed: until
// then, the node could still be told to run the replica.
func (r *Registry) fenceable(s *model.Service, i *model.Instance, l *laps) bool {
	committed := r.View()
	if i.Lease == 0 || !isEnding(committed.Service(s.ID), committed.AnyInstance(i.ID)) {
		return false
	}
	// A terminated instance is in no assignments, although its node may fetch them again.
	unlisted := i.TerminatedAt != nil && l.elapsed("lease "+string(i.ID), *i.TerminatedAt, withMargin(i.Lease))
	return unlisted || r.grants.expired(i)
}

// fence records that the leases of instances have expired.
func fence(w *Writes, expired []*model.Instance) {
	for _, i := range expired {
		next := i.Clone()
		next.Lease = 0
		w.Instance(next, "its lease has expired, so it runs no more")
	}
}
