package nspawn

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/shim"
)

// LeaseClock implements driver.Leases.
func (d *Driver) LeaseClock() time.Duration { return shim.BootTime() }

// RenewLeases implements driver.Leases.
func (d *Driver) RenewLeases(_ context.Context, ends map[string]time.Duration) (err error) {
	for name, end := range ends {
		if !isName(name) {
			continue
		}
		m := d.machine(name)
		live, unknown := m.held()
		if before, had := m.deadline(leaseEnd); had && (live || unknown != nil) && shim.BootTime() >= before {
			continue // the server may have replaced the machine, and its supervisor is about to end it
		}
		err = errors.Join(err, m.setDeadline(leaseEnd, end))
	}
	entries, _ := os.ReadDir(deadlinesOf(d.opts.StateDir)) // usually missing
	for _, entry := range entries {
		name, isLease := strings.CutSuffix(entry.Name(), leaseEnd)
		if _, wanted := ends[name]; isLease && !wanted && !exists(d.machine(name).dir()) {
			err = errors.Join(err, d.machine(name).dropDeadline(leaseEnd))
		}
	}
	return err
}
