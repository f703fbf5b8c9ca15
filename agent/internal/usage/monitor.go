package usage

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Options configure a Monitor. All fields are required.
type Options struct {
	Driver   driver.Driver
	StateDir string
	Interval func() time.Duration // of heartbeats
	Logger   *slog.Logger
}

// Monitor keeps the last measurements. Its methods are safe for concurrent use.
type Monitor struct {
	options Options

	mu    sync.Mutex
	last  *model.UsageInput
	disks map[string]diskFigure // of running machines
}

// NewMonitor returns a Monitor. MeasureUsage and MeasureDisks do its work.
func NewMonitor(o Options) *Monitor { return &Monitor{options: o} }

// Last returns the last measurement, which must not be changed; nil: none yet.
func (m *Monitor) Last() *model.UsageInput {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// MeasureUsage regularly measures what the machines and the host use, for the heartbeats to report. Errors are logged
// once and do not stop it.
func (m *Monitor) MeasureUsage(ctx context.Context) error {
	stats, ok := m.options.Driver.(driver.Stats)
	if !ok {
		return nil
	}
	var counters meter
	complained := false
	for {
		usage, err := counters.read(ctx, stats)
		if err != nil && ctx.Err() == nil && !complained {
			complained = true
			m.options.Logger.Warn("the usage of CPU and memory cannot be measured", "err", err)
		}
		if usage != nil {
			usage.Hardware = measureHardware(m.options.StateDir)
		}
		m.mu.Lock()
		m.addDisksLocked(usage)
		m.last = usage
		m.mu.Unlock()
		pause := m.options.Interval()
		if usage == nil || len(usage.Machines) == 0 || len(usage.Machines) < len(counters.machines) {
			pause /= 2 // a new machine has its first figure after two readings
		}
		if !delay.Sleep(ctx, max(delay.Aligned(pause), time.Second)) {
			return nil
		}
	}
}
