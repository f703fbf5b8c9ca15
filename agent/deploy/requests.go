package deploy

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	// requestsWait is the most that Options.HasRequests can add to a drain.
	requestsWait = model.MaxRequestGrace
	// lastReplicaWait replaces it while new requests are held. It includes the drain.
	lastReplicaWait = 5 * time.Second
	requestsPoll    = 200 * time.Millisecond
)

// awaitRequests returns how much longer the process has to continue. The drain is a fixed time, and the ingress of
// another node may learn of the withdrawal later.
func (u *unit) awaitRequests(ctx context.Context, w wanted) time.Duration {
	if u.m.o.HasRequests == nil || u.down || u.dropped || !w.running {
		return 0
	}
	isLast := u.m.o.IsLastReplica
	if isLast != nil && time.Since(u.removalBegan) >= lastReplicaWait && isLast(w.machine) {
		return 0
	}
	if u.requestsUntil.IsZero() {
		u.requestsUntil = time.Now().Add(requestsWait)
	}
	if time.Now().After(u.requestsUntil) || !u.m.o.HasRequests(ctx, w.machine) {
		return 0
	}
	return requestsPoll
}
