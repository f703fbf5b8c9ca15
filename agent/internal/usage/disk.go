package usage

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// diskWalks is the maximum number of disks that are measured at a time.
const diskWalks = 2

// diskFigure is the last measurement of a disk.
type diskFigure struct {
	loop.DiskSchedule
	bytes int64
	at    time.Time // zero: not measured yet
	busy  bool      // a measurement is waiting or in progress
}

// MeasureDisks regularly measures the disk usage of running machines, which the heartbeats report. When ctx ends, it
// waits for measurements in progress.
func (m *Monitor) MeasureDisks(ctx context.Context) error {
	disks, ok := m.options.Driver.(driver.Disks)
	if !ok {
		return nil
	}
	var walks errgroup.Group
	walks.SetLimit(diskWalks)
	for {
		for _, machine := range m.dueDisks(ctx) {
			walks.Go(func() error {
				m.measureDisk(ctx, disks, machine)
				return nil
			})
		}
		if !delay.Sleep(ctx, delay.Aligned(m.options.Interval())) {
			return walks.Wait()
		}
	}
}

// dueDisks returns the machines whose disks are due for a measurement, and marks them as busy. It forgets the figures
// of machines that no longer run.
func (m *Monitor) dueDisks(ctx context.Context) (due []string) {
	machines, err := m.options.Driver.List(ctx)
	if err != nil {
		return nil // reported by other parts of the agent
	}
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	figures := map[string]diskFigure{}
	for _, machine := range machines {
		if machine.State != driver.Running {
			continue
		}
		f := m.disks[machine.Spec.Machine]
		if !f.busy && f.Due(now) {
			f.busy = true
			due = append(due, machine.Spec.Machine)
		}
		figures[machine.Spec.Machine] = f
	}
	m.disks = figures
	return due
}

func (m *Monitor) measureDisk(ctx context.Context, disks driver.Disks, machine string) {
	began := time.Now()
	bytes, err := disks.DiskUsage(ctx, machine)
	if err != nil && ctx.Err() == nil && !errors.Is(err, driver.ErrNotFound) {
		m.options.Logger.Warn("an instance's disk usage cannot be measured",
			"machine", machine, "err", err)
	}
	m.setDisk(machine, func(f *diskFigure) {
		f.busy = false
		f.ScheduleNext(began)
		if err == nil {
			f.bytes, f.at = bytes, time.Now()
		}
	})
}

// setDisk changes the figure of a machine, unless the machine has ended.
func (m *Monitor) setDisk(machine string, change func(*diskFigure)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f, ok := m.disks[machine]; ok {
		change(&f)
		m.disks[machine] = f
	}
}

// addDisksLocked adds the last figures of disks to a measurement of usage.
func (m *Monitor) addDisksLocked(u *model.UsageInput) {
	if u == nil {
		return
	}
	for k := range u.Machines {
		if f := m.disks[u.Machines[k].Machine]; !f.at.IsZero() {
			mb, at := Mebibytes(f.bytes), f.at.UTC()
			u.Machines[k].DiskMB, u.Machines[k].DiskAt = &mb, &at
		}
	}
}
