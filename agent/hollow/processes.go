package hollow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// StartProcess adds a running process to a machine. It runs until it is stopped or its machine ends.
func (d *Driver) StartProcess(_ context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m, now := d.machines[spec.Machine], time.Now()
	switch {
	case m == nil:
		return driver.ProcessStatus{}, fmt.Errorf("%w: %s", driver.ErrNotFound, spec.Machine)
	case m.at(now).State != driver.Running:
		return driver.ProcessStatus{}, model.Errorf(model.Conflict, "container %s does not run", spec.Machine)
	case m.processes[spec.Name].State == driver.Running:
		return driver.ProcessStatus{}, fmt.Errorf("%w: %s", driver.ErrExists, spec.ProcessRef)
	case m.processes == nil:
		m.processes = map[string]driver.ProcessStatus{}
	}
	d.lastPID++
	spec.Env = nil
	m.processes[spec.Name] = driver.ProcessStatus{Spec: spec, State: driver.Running, PID: d.lastPID, Started: now}
	return m.processes[spec.Name], nil
}

// processAt returns the status of a process at a time.
func (m *machine) processAt(name string, now time.Time) driver.ProcessStatus {
	p := m.processes[name]
	if s := m.at(now); p.State == driver.Running && s.State != driver.Running {
		p.State, p.PID, p.Reason, p.Ended = driver.Exited, 0, "its container has exited", s.Ended
	}
	return p
}

// StopProcess ends a process at once.
func (d *Driver) StopProcess(_ context.Context, ref driver.ProcessRef, _ driver.Stop) (driver.ProcessStatus, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m, now := d.machines[ref.Machine], time.Now()
	if m == nil || m.processes[ref.Name].Spec.Name == "" {
		return driver.ProcessStatus{}, fmt.Errorf("%w: %s", driver.ErrNotFound, ref)
	}
	if p := m.processAt(ref.Name, now); p.State == driver.Running {
		p.State, p.PID, p.Reason, p.Ended = driver.Exited, 0, "stopped", now
		m.processes[ref.Name] = p
	}
	return m.processAt(ref.Name, now), nil
}

// RemoveProcess forgets a process.
func (d *Driver) RemoveProcess(_ context.Context, ref driver.ProcessRef) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.machines[ref.Machine]; m != nil {
		delete(m.processes, ref.Name)
	}
	return nil
}

// ListProcesses returns all processes, sorted by machine and name.
func (d *Driver) ListProcesses(context.Context) (all []driver.ProcessStatus, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	for _, m := range d.machines {
		for name := range m.processes {
			all = append(all, m.processAt(name, now))
		}
	}
	slices.SortFunc(all, func(a, b driver.ProcessStatus) int {
		return cmp.Or(cmp.Compare(a.Spec.Machine, b.Spec.Machine), cmp.Compare(a.Spec.Name, b.Spec.Name))
	})
	return all, nil
}

// WatchProcesses sends nothing, because a process ends by itself only with its machine, which Watch reports.
func (d *Driver) WatchProcesses(ctx context.Context) <-chan driver.ProcessRef {
	out := make(chan driver.ProcessRef)
	context.AfterFunc(ctx, func() { close(out) })
	return out
}
