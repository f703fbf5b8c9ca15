package nspawn

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// leaseLook is the interval at which a supervisor compares the clock with its lease. Go's timers stand still while the
// host is suspended, so it cannot sleep until the end.
const leaseLook = 100 * time.Millisecond

// LeaseClock implements driver.Leases.
func (d *Driver) LeaseClock() time.Duration { return bootTime() }

// RenewLeases implements driver.Leases.
func (d *Driver) RenewLeases(_ context.Context, ends map[string]time.Duration) (err error) {
	for name, end := range ends {
		if !isName(name) {
			continue
		}
		m := d.machine(name)
		live, unknown := m.held()
		if before, had := m.deadline(leaseEnd); had && (live || unknown != nil) && bootTime() >= before {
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

// enforceLease ends the machine unless its lease is renewed in time. It asks it to stop when an eleventh of the lease
// is left, and kills it at the end. It returns whether it has done so, at the latest when quit is closed.
func (m machine) enforceLease(r record, quit <-chan struct{}) (expired bool) {
	var asking sync.WaitGroup // reads the disk, which may hang
	defer asking.Wait()
	tick := time.NewTicker(leaseLook)
	defer tick.Stop()
	var end time.Duration
	for grace := r.Spec.Lease / 11; ; {
		if !expired && bootTime() >= end-grace {
			if end, _ = m.deadline(leaseEnd); bootTime() >= end-grace {
				expired = true
				asking.Go(func() { m.askToEnd(r, quit) })
			}
		}
		if expired && bootTime() >= end {
			_ = r.Group.Kill() // the next round retries
		}
		select {
		case <-quit:
			return expired
		case <-tick.C:
		}
	}
}

// askToEnd sends the stop signals of a machine's services, and stops the machine when these have ended. muster-init
// does both by itself.
func (m machine) askToEnd(r record, quit <-chan struct{}) {
	var services []process
	state := filepath.Join(m.state, "processes")
	entries, _ := os.ReadDir(filepath.Join(state, "machines")) // without them, the services are killed
	for _, entry := range entries {
		at := machine{state: state, name: entry.Name()}
		if r.Init != nil || refOf(at.name).Machine != m.name {
			continue
		}
		var p serviceState
		if service, _, err := at.service(); err == nil && at.read(progressFile, &p) == nil {
			signal, _ := signalOf(service.Spec.StopSignal) // it was checked at the start
			_ = p.Main.signal(signal)
			services = append(services, p.Main)
		}
	}
	for slices.ContainsFunc(services, process.alive) {
		select {
		case <-quit:
			return
		case <-time.After(leaseLook / 10):
		}
	}
	if p, err := m.progress(); err == nil {
		_, _ = terminate(r, p.Leader)
	}
}

// keepDeadlines enforces the lease and the pauses of the machine until stop is called, which returns whether the lease
// has expired.
func (s *supervisor) keepDeadlines() (stop func() (expired bool)) {
	quit, expired := make(chan struct{}), false
	var group sync.WaitGroup
	if s.record.Spec.Lease > 0 {
		group.Go(func() { expired = s.enforceLease(s.record, quit) })
	}
	if len(s.record.Binds) > 0 {
		group.Go(func() { s.limitPauses(s.record, quit) })
	}
	return func() bool {
		close(quit)
		group.Wait()
		return expired
	}
}
