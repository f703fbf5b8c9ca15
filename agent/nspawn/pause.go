package nspawn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// pauseKey returns the key that is locked while a machine is paused.
func pauseKey(machine string) string { return machine + "/pause" }

// Pause implements driver.VolumeFiles with the freezer of cgroup2, which the processes cannot notice. StartProcess
// waits meanwhile, because a new process may get a group that is not frozen.
func (d *Driver) Pause(ctx context.Context, name string, limit time.Duration) (resume func() error, err error) {
	unlock, err := d.keys.lock(ctx, pauseKey(name))
	if err != nil {
		return nil, err
	}
	thaw, err := d.freezeMachine(ctx, name, limit)
	if err != nil {
		unlock()
		return nil, err
	}
	expiry := time.AfterFunc(limit, unlock)
	return func() error {
		if expiry.Stop() {
			defer unlock()
		}
		return thaw()
	}, nil
}

func (d *Driver) freezeMachine(ctx context.Context, name string, limit time.Duration) (resume func() error, err error) {
	r, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	m, end := d.machine(name), shim.BootTime()+limit
	if err := m.SetDeadline(machine.PauseEnd, end); err != nil {
		return nil, err
	}
	if err := p.Supervisor.Signal(shim.Wake); err != nil { // it ends the pause if this process fails to
		return nil, errors.Join(err, m.DropDeadline(machine.PauseEnd))
	}
	resume = func() error {
		late := shim.BootTime() >= end
		if err := resumePaused(m, r); err != nil || !late {
			return err
		}
		return fmt.Errorf("%s has continued after %s", name, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := r.Group.Freeze(ctx, p.Supervisor.PID, p.Leader.PID); err != nil {
		return nil, errors.Join(err, resumePaused(m, r))
	}
	return resume, nil
}

func resumePaused(m machine.Machine, r machine.Record) error {
	if err := r.Group.Thaw(); err != nil {
		return err
	}
	return m.DropDeadline(machine.PauseEnd)
}
