package drivertest

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// LeaseClock implements driver.Leases.
func (f *Fake) LeaseClock() time.Duration { return time.Since(f.host.created) }

// RenewLeases implements driver.Leases.
func (f *Fake) RenewLeases(_ context.Context, ends map[string]time.Duration) error {
	h := f.host
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, end := range ends {
		before, had := h.leases[name]
		if m := h.machines[name]; !had || m == nil || m.status.State == driver.Exited || f.LeaseClock() < before {
			h.leases[name] = end
		}
	}
	return nil
}

// DelayLeases lets no machine end by its lease for some time, as on a host that is frozen.
func (h *Host) DelayLeases(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.delayed = time.Since(h.created) + d
}

// enforceLease ends a machine at the end of its lease.
func (h *Host) enforceLease(m *machine) {
	for {
		h.mu.Lock()
		left := max(h.leases[m.process.Spec.Machine], h.delayed) - time.Since(h.created)
		h.mu.Unlock()
		if left <= 0 {
			h.end(m, nil, model.LeaseExpired)
			return
		}
		select {
		case <-m.ended:
			return
		case <-time.After(left):
		}
	}
}
