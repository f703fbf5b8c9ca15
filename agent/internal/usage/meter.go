package usage

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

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
	in := model.MachineUsageInput{Machine: name, CPUPercent: percent, MemoryMB: Mebibytes(u.Memory)}
	if u.Cache > 0 {
		in.CacheMB = new(int(u.Cache >> 20))
	}
	if u.MemoryPeak > 0 {
		peak := Mebibytes(u.MemoryPeak)
		in.MemoryPeakMB = &peak
	}
	return in
}

// share returns CPU usage in per cent of one core, rounded down to a tenth.
func share(used, span time.Duration) float64 {
	tenths := int64(1000 * max(used, 0) / span)
	return float64(tenths) / 10
}

// Mebibytes converts bytes, and rounds up.
func Mebibytes(n int64) int { return int((n + 1<<20 - 1) >> 20) }
