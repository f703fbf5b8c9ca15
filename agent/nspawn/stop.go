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

func (d *Driver) stop(ctx context.Context, m machine, grace time.Duration) error {
	r, _, err := d.recordOrName(ctx, m)
	if err != nil {
		return err
	}
	d.noteStop(m)
	m.at(failpoint.StopNoted)
	graceful, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	if err := d.ask(graceful, m, r); err == nil {
		m.at(failpoint.StopAsked)
		err = d.awaitEnd(graceful, m)
		if err == nil {
			m.at(failpoint.StopEnded)
			return d.recover(ctx, m) // in case the supervisor was killed meanwhile
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	m.at(failpoint.StopLate)
	lock, err := d.seize(ctx, m, r)
	if err != nil {
		return err
	}
	m.at(failpoint.StopSeized)
	if err := lock.Close(); err != nil {
		return err
	}
	return d.recover(ctx, m)
}

// noteStop records that a machine or process is being stopped, which becomes the reason for its end. A failure must not
// prevent the stop.
func (d *Driver) noteStop(m machine) {
	if err := m.setStopping(); err != nil {
		const message = "a stop was not recorded; the reason for the end will be the signal"
		d.opts.Logger.Warn(message, "machine", m.name, "err", err)
	}
}

// ask sends the signal to stop. It retries until there is a payload to receive it, or the machine has ended.
func (d *Driver) ask(ctx context.Context, m machine, r record) error {
	return poll(ctx, func() (bool, error) {
		held, err := m.held()
		if err != nil || !held {
			return true, err
		}
		p, err := m.progress()
		if err != nil {
			return false, nil // it has not begun
		}
		return terminate(r, p.Leader)
	})
}

// awaitEnd waits until the machine's lock is free.
func (d *Driver) awaitEnd(ctx context.Context, m machine) error {
	err := poll(ctx, func() (bool, error) {
		held, err := m.held()
		return !held, err
	})
	if err == nil {
		d.reap(m)
	}
	return err
}

// seize kills everything that runs in a machine and acquires its lock. If the supervisor does not release the lock
// within 10 s, it is killed too.
func (d *Driver) seize(ctx context.Context, m machine, r record) (lock *os.File, err error) {
	deadline := time.Now().Add(10 * time.Second)
	late := false
	err = poll(ctx, func() (bool, error) {
		var err error
		if lock, err = m.tryLock(); err != nil || lock != nil {
			return true, err
		}
		if !late && time.Now().After(deadline) {
			late = true
			err = m.giveUp(ctx, r)
		}
		return false, errors.Join(err, m.kill(r, late))
	})
	if err != nil {
		return nil, err
	}
	d.reap(m)
	p, _ := m.progress() // an error means that there was no supervisor
	leaving, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	// The supervisor releases the lock just before it ends. Its cgroup can be removed only afterwards.
	_ = poll(leaving, func() (bool, error) { return !p.Supervisor.Alive(), nil })
	return lock, nil
}

// kill kills the processes of a machine. The supervisor of a unit is in the same cgroup. It is spared while it can
// report how they ended, unless late is true.
func (m machine) kill(r record, late bool) error {
	if p, _ := m.progress(); r.Unit != "" && !late && p.Leader.PID != 0 && p.Supervisor.Alive() {
		return errors.Join(p.Nspawn.Signal(unix.SIGKILL), p.Leader.Signal(unix.SIGKILL))
	}
	return r.Group.Kill()
}

// giveUp ends a supervisor that does not release the lock. If the machine is a unit, systemd stops it, or cancels its
// start.
func (m machine) giveUp(ctx context.Context, r record) error {
	if r.Unit != "" {
		return stopUnit(ctx, r.Unit)
	}
	p, err := m.progress()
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
	if !exists(d.machine(name).dir()) && !exists(d.machine(name).lockPath()) {
		return nil
	}
	if err := d.destroy(ctx, d.machine(name)); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return nil
}

// destroy ends a machine and deletes everything that belongs to it. The caller holds the machine's lock in d.keys. If
// the record is damaged, the disk remains; everything else is found by the machine's name.
func (d *Driver) destroy(ctx context.Context, m machine) error {
	r, damage, err := d.recordOrName(ctx, m)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if damage != nil {
		d.opts.Logger.Error("removing an instance whose record is damaged; its disk is not deleted", "machine", m.name, "err", damage)
	}
	lock, err := d.seize(ctx, m, r)
	if err != nil {
		return err
	}
	m.at(failpoint.RemoveSeized)
	if err := errors.Join(r.Group.Kill(), m.release(r)); err != nil {
		return errors.Join(err, lock.Close())
	}
	r.awaitDetached(ctx)
	m.at(failpoint.RemoveReleased)
	if err := d.forgetServices(ctx, m.name); err != nil {
		return errors.Join(err, lock.Close())
	}
	return d.forget(m, r, lock)
}

// isName reports whether a name can be that of a machine. Others must not be used in paths.
func isName(name string) bool {
	return name != "" && !strings.HasPrefix(name, ".") && filepath.Base(name) == name
}

// poll calls fn until it returns true or an error, or ctx ends.
func poll(ctx context.Context, fn func() (bool, error)) error {
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for {
		if done, err := fn(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
