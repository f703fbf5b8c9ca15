package agent

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// epochPause is the minimum time between two writes of the epoch, which changes with each new assignment. Any epoch
// from after a snapshot proves the rollback to that snapshot, so the stored one need not be the newest.
const epochPause = 5 * time.Second

// keepEpochStored stores the epoch of the assignments whenever it changes.
//
// A server that is rolled back to a snapshot of its machine can't notice that by itself. It learns it from an agent
// whose epoch names a revision that the server lacks. Each container has its epoch too, but containers are removed, and
// the server would then run the ephemeral instances in its queue a second time.
func (a *Agent) keepEpochStored(ctx context.Context) error {
	for a.epochDue.Wait(ctx) {
		if a.storeEpoch() {
			delay.Sleep(ctx, epochPause)
		}
	}
	a.storeEpoch()
	return nil
}

// storeEpoch writes the epoch of the last assignments if it has changed, and reports whether it has.
func (a *Agent) storeEpoch() (hasChanged bool) {
	self, _ := a.identity()
	a.mu.Lock()
	desired := a.state.fromServer(a.state.desired)
	a.mu.Unlock()
	if desired == nil || desired.Epoch == self.Epoch {
		return false
	}
	err := a.state.file.Update(func(stored *identity.Identity) { stored.Epoch = desired.Epoch })
	if err != nil {
		a.log.Warn("the epoch was not stored; the server may not notice if it is rolled back to a snapshot", "err", err)
	}
	return true
}
