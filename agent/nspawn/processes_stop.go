package nspawn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// StopProcess implements driver.Processes.
func (d *Driver) StopProcess(
	ctx context.Context, ref driver.ProcessRef, stop driver.Stop,
) (driver.ProcessStatus, error) {
	sig, err := machine.SignalOf(stop.Signal)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	at := d.serviceAt(ref)
	if !isName(at.Name) {
		return driver.ProcessStatus{}, fmt.Errorf("%w: process %.80q", driver.ErrNotFound, ref)
	}
	unlock, err := d.keys.lock(ctx, at.Name)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer unlock()
	status, err := d.observedService(ctx, at)
	if err != nil || status.State == driver.Exited {
		return status, err
	}
	return d.stopService(ctx, at, sig, stop.Grace)
}

// stopService signals a process, kills it after grace, and returns how it ended.
func (d *Driver) stopService(
	ctx context.Context, at machine.Machine, sig unix.Signal, grace time.Duration,
) (driver.ProcessStatus, error) {
	d.noteStop(at)
	if err := d.signalService(ctx, at, sig, grace); err != nil {
		return driver.ProcessStatus{}, err
	}
	if status, err := d.awaitExit(ctx, at, grace); err == nil || ctx.Err() != nil {
		return status, err
	}
	_ = at.Mark(machine.OverdueFile) // without it, only the reason is less exact
	if err := d.killService(ctx, at); err != nil {
		return driver.ProcessStatus{}, err
	}
	return d.awaitExit(ctx, at, 30*time.Second)
}

// awaitExit waits until the end of a process is recorded. A free lock does not prove that: a supervisor that is killed
// releases the lock too, and the process then gets a new one.
func (d *Driver) awaitExit(ctx context.Context, at machine.Machine, limit time.Duration) (driver.ProcessStatus, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for limited.Err() == nil {
		if err := d.awaitEnd(limited, at); err != nil {
			return driver.ProcessStatus{}, err
		}
		if status, err := d.observedService(ctx, at); err != nil || status.State == driver.Exited {
			return status, err
		}
		delay.Sleep(limited, 100*time.Millisecond) // a supervisor that fails at once must not be started in a tight loop
	}
	return driver.ProcessStatus{}, limited.Err()
}

// signalService sends a signal to a process and its process group. If the record of what runs is damaged, it sends the
// signal to everything that the process started.
func (d *Driver) signalService(ctx context.Context, at machine.Machine, sig unix.Signal, grace time.Duration) error {
	var s machine.ServiceState
	if at.Read("state.json", &s) == nil {
		if !s.Main.Alive() {
			return nil
		}
		// To its process group: a shell that waits for a program would not forward the signal.
		target := -s.Main.PID
		if isContainer(d.machine(machine.RefOf(at.Name).Machine)) {
			target = pid1.StopTarget(s.Main.PID, sig)
		}
		// Without the record, its children are killed as soon as it has ended.
		order := shim.StopOrder{Signal: sig, Target: target, Deadline: shim.BootTime() + grace}
		_ = at.ReplaceOrKeep(shim.StopFile, order)
		if err := unix.Kill(target, sig); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("signal %s: %w", at.Name, err)
		}
		return nil
	}
	r, _, err := d.processRecord(ctx, at)
	if err != nil {
		return err
	}
	pids, err := r.Group.Processes()
	for _, pid := range pids {
		if p, gone := shim.Identify(pid); gone == nil {
			err = errors.Join(err, p.Signal(sig))
		}
	}
	return err
}

// killService kills a process and everything that it started, and waits until its supervisor has recorded that. After
// 10 s, it kills the supervisor too.
func (d *Driver) killService(ctx context.Context, at machine.Machine) error {
	r, _, err := d.processRecord(ctx, at)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(10 * time.Second); ; {
		if err := r.Group.Kill(); err != nil {
			return err
		}
		leaving, cancel := context.WithTimeout(ctx, time.Second)
		err := d.awaitEnd(leaving, at)
		cancel()
		if err == nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		if time.Now().After(deadline) {
			var s machine.ServiceState
			if err := at.Read("state.json", &s); err != nil {
				return err
			}
			return errors.Join(s.Supervisor.Signal(unix.SIGKILL), d.awaitEnd(ctx, at))
		}
	}
}

// isContainer is Record.IsContainer, with a guess for a damaged record.
func isContainer(m machine.Machine) bool {
	r, err := m.Record()
	if err != nil {
		return machine.Exists(m.Path(machine.InitSocket))
	}
	return r.IsContainer()
}
