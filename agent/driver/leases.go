package driver

import (
	"context"
	"time"
)

// Leases is the optional ability to end a machine whose Spec has a Lease when that is not renewed, also while the agent
// does not run. The machine is then Exited with the reason model.LeaseExpired.
type Leases interface {
	// LeaseClock returns the time since a fixed moment. It cannot be set, and advances while the host is suspended.
	LeaseClock() time.Duration
	// RenewLeases sets the ends of leases, by LeaseClock and by machine. The machines need not exist yet. It does not
	// renew the lease of a live machine after its end.
	RenewLeases(ctx context.Context, ends map[string]time.Duration) error
}
