package nspawn

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Pause implements driver.VolumeFiles with the freezer of cgroup2, which the processes cannot notice.
func (d *Driver) Pause(ctx context.Context, name string, limit time.Duration) (resume func() error, err error) {
	r, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	m, end := d.machine(name), bootTime()+limit
	if err := m.setDeadline(pauseEnd, end); err != nil {
		return nil, err
	}
	resume = func() error {
		late := bootTime() >= end
		if err := m.resume(r); err != nil || !late {
			return err
		}
		return fmt.Errorf("%s has continued after %s", name, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := r.Group.Freeze(ctx, p.Supervisor.PID, p.Leader.PID); err != nil {
		return nil, errors.Join(err, m.resume(r))
	}
	return resume, nil
}

func (m machine) resume(r record) error {
	if err := r.Group.Thaw(); err != nil {
		return err
	}
	return m.dropDeadline(pauseEnd)
}

// limitPauses ends a pause that the agent has not ended in time, until quit is closed.
func (m machine) limitPauses(r record, quit <-chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-quit:
			return
		case <-tick.C:
		}
		if end, paused := m.deadline(pauseEnd); paused && bootTime() >= end {
			_ = m.resume(r) // the next round retries
		}
	}
}
