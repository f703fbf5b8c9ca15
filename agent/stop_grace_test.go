package agent_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// graceRecorder records the grace of the last stop of a process or a machine.
type graceRecorder struct {
	*drivertest.Fake
	process, machine *atomic.Int64
}

func (g graceRecorder) StopProcess(ctx context.Context, ref driver.ProcessRef, s driver.Stop) (driver.ProcessStatus, error) {
	g.process.Store(int64(s.Grace))
	return g.Fake.StopProcess(ctx, ref, s)
}

func (g graceRecorder) Stop(ctx context.Context, machine string, grace time.Duration) (driver.Status, error) {
	g.machine.Store(int64(grace))
	return g.Fake.Stop(ctx, machine, grace)
}

// A service's stop grace replaces the agent's for its process, and can lengthen but not shorten that of its instance.
func TestAgent_StopGrace(t *testing.T) {
	for name, c := range map[string]struct {
		setting          *time.Duration
		process, machine time.Duration
	}{
		"the agent's": {nil, 25 * time.Second, 25 * time.Second},
		"longer":      {new(time.Minute), time.Minute, time.Minute},
		"none":        {new(time.Duration), time.Millisecond, 25 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				var process, machine atomic.Int64
				w.wrap = func(d driver.Driver) driver.Driver { return graceRecorder{d.(*drivertest.Fake), &process, &machine} }
				w.grace = 25 * time.Second
				w.start()
				id := w.cloud.launch()
				for _, desired := range []model.DesiredStatus{model.WantRunning, model.WantStopped} {
					w.cloud.serviceWith(id, desired, model.Runtime{StopGrace: c.setting})
					pass(2 * time.Minute)
				}
				w.cloud.with(func() {
					w.cloud.revision++
					w.cloud.instances[id].since = w.cloud.revision
					w.cloud.instances[id].Desired = model.WantStopped
				})
				pass(2 * time.Minute)
				if p, m := time.Duration(process.Load()), time.Duration(machine.Load()); p != c.process || m != c.machine {
					t.Errorf("the process got %s and the instance %s, want %s and %s", p, m, c.process, c.machine)
				}
			})
		})
	}
}
