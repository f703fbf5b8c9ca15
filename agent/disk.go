package agent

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

// measureDisks regularly measures the disk usage of running machines, which the heartbeats report. When ctx ends, it
// waits for measurements in progress.
func (a *Agent) measureDisks(ctx context.Context) error {
	disks, ok := a.options.Driver.(driver.Disks)
	if !ok {
		return nil
	}
	var walks errgroup.Group
	walks.SetLimit(diskWalks)
	for {
		for _, machine := range a.dueDisks(ctx) {
			walks.Go(func() error {
				a.measureDisk(ctx, disks, machine)
				return nil
			})
		}
		if !delay.Sleep(ctx, delay.Aligned(a.interval())) {
			return walks.Wait()
		}
	}
}

// dueDisks returns the machines whose disks are due for a measurement, and marks them as busy. It forgets the figures
// of machines that no longer run.
func (a *Agent) dueDisks(ctx context.Context) (due []string) {
	machines, err := a.options.Driver.List(ctx)
	if err != nil {
		return nil // reported by other parts of the agent
	}
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	figures := map[string]diskFigure{}
	for _, m := range machines {
		if m.State != driver.Running {
			continue
		}
		f := a.state.disks[m.Spec.Machine]
		if !f.busy && f.Due(now) {
			f.busy = true
			due = append(due, m.Spec.Machine)
		}
		figures[m.Spec.Machine] = f
	}
	a.state.disks = figures
	return due
}

func (a *Agent) measureDisk(ctx context.Context, disks driver.Disks, machine string) {
	began := time.Now()
	bytes, err := disks.DiskUsage(ctx, machine)
	if err != nil && ctx.Err() == nil && !errors.Is(err, driver.ErrNotFound) {
		a.options.Logger.Warn("an instance's disk usage cannot be measured",
			"node", a.options.ID, "machine", machine, "err", err)
	}
	a.setDisk(machine, func(f *diskFigure) {
		f.busy = false
		f.ScheduleNext(began)
		if err == nil {
			f.bytes, f.at = bytes, time.Now()
		}
	})
}

// setDisk changes the figure of a machine, unless the machine has ended.
func (a *Agent) setDisk(machine string, change func(*diskFigure)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if f, ok := a.state.disks[machine]; ok {
		change(&f)
		a.state.disks[machine] = f
	}
}

// addDisksLocked adds the last figures of disks to a measurement of usage.
func (a *Agent) addDisksLocked(u *model.UsageInput) {
	if u == nil {
		return
	}
	for k := range u.Machines {
		if f := a.state.disks[u.Machines[k].Machine]; !f.at.IsZero() {
			mb, at := mebibytes(f.bytes), f.at.UTC()
			u.Machines[k].DiskMB, u.Machines[k].DiskAt = &mb, &at
		}
	}
}
