package agent

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// measureUsage regularly measures what the machines and the host use, for the heartbeats to report. Errors are logged
// once and do not stop it.
func (a *Agent) measureUsage(ctx context.Context) error {
	stats, ok := a.options.Driver.(driver.Stats)
	if !ok {
		return nil
	}
	var m meter
	complained := false
	for {
		usage, err := m.read(ctx, stats)
		if err != nil && ctx.Err() == nil && !complained {
			complained = true
			a.options.Logger.Warn("the usage of CPU and memory cannot be measured", "node", a.options.ID, "err", err)
		}
		if usage != nil {
			usage.Hardware = measureHardware(a.options.StateDir)
		}
		a.mu.Lock()
		a.addDisksLocked(usage)
		a.state.usage = usage
		a.mu.Unlock()
		pause := a.interval()
		if usage == nil || len(usage.Machines) == 0 || len(usage.Machines) < len(m.machines) {
			pause /= 2 // a new machine has its first figure after two readings
		}
		if !delay.Sleep(ctx, max(delay.Aligned(pause), time.Second)) {
			return nil
		}
	}
}

// meter computes CPU usage from counters, by comparing each reading with the previous one.
type meter struct {
	at       time.Time
	host     time.Duration
	machines map[string]driver.Usage
}

// read returns the usage since the last call; nil: there is no earlier reading to compare with.
func (m *meter) read(ctx context.Context, stats driver.Stats) (*model.UsageInput, error) {
	before := *m
	*m = meter{}
	machines, err := stats.Stats(ctx)
	if err != nil {
		return nil, err
	}
	host, err := usedCPU()
	if err != nil {
		return nil, err
	}
	memory, err := usedMemory()
	if err != nil {
		return nil, err
	}
	*m = meter{at: time.Now(), host: host, machines: machines}
	span := m.at.Sub(before.at)
	if before.at.IsZero() || span <= 0 {
		return nil, nil
	}
	u := &model.UsageInput{CPUPercent: share(host-before.host, span), MemoryMB: memory, Machines: []model.MachineUsageInput{}}
	for name, now := range machines {
		if then, ok := before.machines[name]; ok {
			u.Machines = append(u.Machines, machineUsage(name, now, share(now.CPU-then.CPU, span)))
		}
	}
	slices.SortFunc(u.Machines,
		func(a, b model.MachineUsageInput) int { return strings.Compare(a.Machine, b.Machine) })
	u.Machines = u.Machines[:min(len(u.Machines), model.MaxMachineUsages)]
	return u, nil
}

func machineUsage(name string, u driver.Usage, percent float64) model.MachineUsageInput {
	in := model.MachineUsageInput{Machine: name, CPUPercent: percent, MemoryMB: mebibytes(u.Memory)}
	if u.Cache > 0 {
		in.CacheMB = new(int(u.Cache >> 20))
	}
	if u.MemoryPeak > 0 {
		peak := mebibytes(u.MemoryPeak)
		in.MemoryPeakMB = &peak
	}
	return in
}

// share returns CPU usage in per cent of one core, rounded down to a tenth.
func share(used, span time.Duration) float64 {
	tenths := int64(1000 * max(used, 0) / span)
	return float64(tenths) / 10
}

func mebibytes(n int64) int { return int((n + 1<<20 - 1) >> 20) }

// tick is the unit of /proc/stat, the same on every Linux that Go runs on.
const tick = 10 * time.Millisecond

// usedCPU returns the time that all cores of the host together have worked since it booted.
func usedCPU() (time.Duration, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, fmt.Errorf("read the machine's CPU usage: %w", err)
	}
	line, _, _ := strings.Cut(string(text), "\n")
	fields := strings.Fields(line)
	// cpu user nice system idle iowait irq softirq steal; guests are in user and nice.
	const idle, iowait, last = 4, 5, 8
	var used time.Duration
	for i := 1; i < len(fields) && i <= last; i++ {
		n, err := strconv.ParseInt(fields[i], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read the machine's CPU usage: %w", err)
		}
		if i != idle && i != iowait {
			used += time.Duration(n) * tick
		}
	}
	return used, nil
}

// usedMemory returns the host's memory that is not available, in MiB.
func usedMemory() (int, error) {
	total, err := memory("MemTotal")
	if err != nil {
		return 0, err
	}
	available, err := memory("MemAvailable")
	return total - available, err
}
