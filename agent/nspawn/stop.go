package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// Stop asks the payload to stop: by SIGTERM, or if systemd was booted, by its signal for power-off. After grace, the
// whole cgroup of the machine is killed.
func (d *Driver) Stop(ctx context.Context, name string, grace time.Duration) (driver.Status, error) {
	unlock, err := d.keys.lock(ctx, name)
	if err != nil {
		return driver.Status{}, err
	}
	defer unlock()
	if !isName(name) {
		return driver.Status{}, fmt.Errorf("%w: %.80q", driver.ErrNotFound, name)
	}
	m := d.machine(name)
	status, err := d.settled(ctx, m)
	if err != nil || status.State == driver.Exited {
		return status, err
	}
	deadline := time.Now().Add(grace)
	for range stopRounds {
		if err := d.stop(ctx, m, grace); err != nil {
			return driver.Status{}, err
		}
		if status, _, err = observe(m); err != nil || status.State == driver.Exited {
			break
		}
		grace = time.Until(deadline)
	}
	return status, err
}

// stopRounds limits the attempts of one Stop. An attempt ends early when the supervisor is killed: that frees the lock
// like the machine's end, and the machine gets a new supervisor.
const stopRounds = 3

func (d *Driver) stop(ctx context.Context, m machine.Machine, grace time.Duration) error {
	r, _, err := d.recordOrName(ctx, m)
	if err != nil {
		return err
	}
	d.noteStop(m)
	m.ReportStep(failpoint.StopNoted)
	graceful, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	if err := d.ask(graceful, m, r); err == nil {
		m.ReportStep(failpoint.StopAsked)
		err = d.awaitEnd(graceful, m)
		if err == nil {
			m.ReportStep(failpoint.StopEnded)
			return d.recover(ctx, m) // in case the supervisor was killed meanwhile
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	_ = m.Mark(machine.OverdueFile) // only the reason depends on it
	m.ReportStep(failpoint.StopLate)
	lock, err := d.seize(ctx, m, r)
	if err != nil {
		return err
	}
	m.ReportStep(failpoint.StopSeized)
	if err := lock.Close(); err != nil {
		return err
	}
	return d.recover(ctx, m)
}

// noteStop records that a machine or process is being stopped, which becomes the reason for its end. A failure must not
// prevent the stop.
func (d *Driver) noteStop(m machine.Machine) {
	if err := m.SetStopping(); err != nil {
		const message = "a stop was not recorded; the exit reason will be the signal"
		d.opts.Logger.Warn(message, "machine", m.Name, "err", err)
	}
}

// ask sends the signal to stop. It retries until there is a payload to receive it, or the machine has ended.
func (d *Driver) ask(ctx context.Context, m machine.Machine, r machine.Record) error {
	return machine.Poll(ctx, func() (bool, error) {
		held, err := m.Held()
		if err != nil || !held {
			return true, err
		}
		p, err := m.Progress()
		if err != nil {
			return false, nil // it has not begun
		}
		if !p.Running || !isListening(m, r, p) {
			return false, nil
		}
		return machine.Terminate(r, p.Leader)
	})
}

// isListening is false in the first moments of a boot, when the signal to stop would be lost.
func isListening(m machine.Machine, r machine.Record, p machine.Progress) bool {
	return !r.Boot || !m.Has(shim.BootingFile) || machine.ExpectsSignal(p.Leader, r.StopSignal())
}

// awaitEnd waits until the machine's lock is free.
func (d *Driver) awaitEnd(ctx context.Context, m machine.Machine) error {
	err := machine.Poll(ctx, func() (bool, error) {
		held, err := m.Held()
		return !held, err
	})
	if err == nil {
		d.reap(m)
	}
	return err
}

// seize kills everything that runs in a machine and acquires its lock. If the supervisor does not release the lock
// within 10 s, it is killed too.
func (d *Driver) seize(ctx context.Context, m machine.Machine, r machine.Record) (lock *os.File, err error) {
	deadline := time.Now().Add(10 * time.Second)
	late := false
	err = machine.Poll(ctx, func() (bool, error) {
		var err error
		if lock, err = m.TryLock(); err != nil || lock != nil {
			return true, err
		}
		if !late && time.Now().After(deadline) {
			late = true
			err = giveUp(m, ctx, r)
		}
		return false, errors.Join(err, killMachine(m, r, late))
	})
	if err != nil {
		return nil, err
	}
	d.reap(m)
	p, _ := m.Progress() // an error means that there was no supervisor
	// The supervisor releases the lock just before it ends. Its cgroup can be removed only afterwards.
	_ = ended(ctx, p.Supervisor, time.Second)
	return lock, nil
}

// killMachine kills the processes of a machine. The supervisor of a unit is in the same cgroup. It is spared while it
// can report how they ended, unless late is true.
func killMachine(m machine.Machine, r machine.Record, late bool) error {
	if p, _ := m.Progress(); r.Unit != "" && !late && p.Leader.PID != 0 && p.Supervisor.Alive() {
		return errors.Join(p.Nspawn.Signal(unix.SIGKILL), p.Leader.Signal(unix.SIGKILL))
	}
	return r.Group.Kill()
}

// giveUp ends a supervisor that does not release the lock. If the machine is a unit, systemd stops it, or cancels its
// start.
func giveUp(m machine.Machine, ctx context.Context, r machine.Record) error {
	if r.Unit != "" {
		return stopUnit(ctx, r.Unit)
	}
	p, err := m.Progress()
	if err != nil {
		return err
	}
	return p.Supervisor.Signal(unix.SIGKILL)
}

// Remove kills a machine if it runs, and deletes everything that belongs to it.
func (d *Driver) Remove(ctx context.Context, name string) error {
	if !isName(name) {
		return nil
	}
	unlock, err := d.keys.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	if !machine.Exists(d.machine(name).Dir()) && !machine.Exists(d.machine(name).LockPath()) {
		return nil
	}
	if err := d.destroy(ctx, d.machine(name)); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return nil
}

// destroy ends a machine and deletes everything that belongs to it. The caller holds the machine's lock in d.keys. If
// the record is damaged, the disk remains; everything else is found by the machine's name.
func (d *Driver) destroy(ctx context.Context, m machine.Machine) error {
	r, damage, err := d.recordOrName(ctx, m)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if damage != nil {
		d.opts.Logger.Error("removing an instance whose record is damaged; its disk is not deleted",
			"machine", m.Name, "err", damage)
	}
	lock, err := d.seize(ctx, m, r)
	if err != nil {
		return err
	}
	m.ReportStep(failpoint.RemoveSeized)
	if err := errors.Join(r.Group.Kill(), m.Release(r)); err != nil {
		return errors.Join(err, lock.Close())
	}
	awaitDetached(r, ctx)
	m.ReportStep(failpoint.RemoveReleased)
	return d.forget(ctx, m, r, lock)
}

// isName reports whether a name can be that of a machine. Others must not be used in paths.
func isName(name string) bool {
	return name != "" && !strings.HasPrefix(name, ".") && filepath.Base(name) == name
}
