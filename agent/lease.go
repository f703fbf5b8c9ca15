package agent

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// leaseClock returns the time by which leases count; 0 if the driver has no leases.
func (a *Agent) leaseClock() time.Duration {
	if host, ok := a.options.Driver.(driver.Leases); ok {
		return host.LeaseClock()
	}
	return 0
}

func hasLeases(desired *model.Assignments) bool {
	leased := func(assignment *model.Assignment) bool { return assignment.Lease > 0 }
	return desired != nil && slices.ContainsFunc(desired.Instances, leased)
}

// renewLeases renews the leases of the assignments. They count from asked, the time of the request, so a response that
// was delayed extends nothing.
func (a *Agent) renewLeases(ctx context.Context, desired *model.Assignments, asked time.Duration) {
	host, ok := a.options.Driver.(driver.Leases)
	if !ok {
		return
	}
	ends := map[string]time.Duration{}
	for _, assignment := range desired.Instances {
		if assignment.Lease > 0 {
			ends[assignment.Machine] = asked + assignment.Lease
		}
	}
	if err := host.RenewLeases(ctx, ends); err != nil {
		a.options.Logger.Error("cannot renew leases; exclusive replicas will stop", "node", a.options.ID, "err", err)
	}
}
