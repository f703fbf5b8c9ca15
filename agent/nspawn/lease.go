package nspawn

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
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
		live, unknown := m.Held()
		if before, had := m.Deadline(machine.LeaseEnd); had && (live || unknown != nil) && shim.BootTime() >= before {
			continue // the server may have replaced the machine, and its supervisor is about to end it
		}
		err = errors.Join(err, m.SetDeadline(machine.LeaseEnd, end))
	}
	entries, _ := os.ReadDir(machine.DeadlinesOf(d.opts.StateDir)) // usually missing
	for _, entry := range entries {
		name, isLease := strings.CutSuffix(entry.Name(), machine.LeaseEnd)
		if _, wanted := ends[name]; isLease && !wanted && !machine.Exists(d.machine(name).Dir()) {
			err = errors.Join(err, d.machine(name).DropDeadline(machine.LeaseEnd))
		}
	}
	return err
}
