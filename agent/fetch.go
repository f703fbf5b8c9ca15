package agent

import (
	"context"
	"time"
)

// fetch fetches the assignments whenever they may have changed, and after each heartbeat if they have leases.
func (a *Agent) fetch(ctx context.Context) error {
	return a.whenever(ctx, a.fetchDue, "the assignments could not be fetched", a.paced(a.fetchOnce))
}

// fetchOnce fetches the assignments. They replace the previous ones even if their revision is lower.
func (a *Agent) fetchOnce(ctx context.Context) error {
	is, _ := a.identity()
	if is.UID == "" || !a.isRegistered() {
		return nil // registering triggers a fetch
	}
	asked := a.leaseClock()
	desired, err := a.o.Registry.Assignments(ctx, is.UID, is.Incarnation)
	if err != nil {
		return err
	}
	a.mu.Lock()
	before := a.state.desired
	a.state.desired, a.state.fetched = desired, time.Now()
	a.pruneLocked()
	a.giveUpPullsLocked()
	// Under mu, so that no machine gets a lease from newer assignments than its services, or is launched without it.
	if hasLeases(desired) || hasLeases(before) {
		a.renewLeases(ctx, desired, asked)
	}
	a.mu.Unlock()
	a.volumes.NoteAssignments()
	a.storeDue.Raise()
	if before == nil || before.Epoch != desired.Epoch || before.DesiredRevision != desired.DesiredRevision {
		a.o.Logger.Info("the desired state changed", "node", a.o.ID,
			"revision", desired.DesiredRevision, "instances", len(desired.Instances))
	}
	a.passDue.Raise()
	a.reportDue.Raise()
	return nil
}

// pruneLocked forgets the failed launches of machines that are no longer wanted.
func (a *Agent) pruneLocked() {
	wanted := map[string]bool{}
	for _, w := range a.state.desired.Instances {
		wanted[w.Machine] = true
	}
	for machine := range a.state.failed {
		if !wanted[machine] {
			delete(a.state.failed, machine)
		}
	}
}

// named records the machines that the registry has named as terminated.
func (a *Agent) named(machines []string) {
	if len(machines) == 0 {
		return
	}
	a.mu.Lock()
	for _, machine := range machines {
		a.state.remove[machine] = true
	}
	a.giveUpPullsLocked()
	a.mu.Unlock()
	a.fetchDue.Raise() // the present assignments may still contain them
	a.passDue.Raise()
}
