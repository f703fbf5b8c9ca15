package agent_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// register adds a registered service to an instance, and notifies the agent.
func (w *world) register(a *running, id model.InstanceID) {
	w.cloud.with(func() {
		w.cloud.revision++
		instance := w.cloud.instances[id]
		instance.since = w.cloud.revision
		instance.Services = append(instance.Services, &model.ServiceAssignment{
			ID:         model.ServiceID(fmt.Sprint("svc-", w.cloud.revision)),
			Generation: 1,
			Desired:    model.WantRunning,
			Announced:  true,
		})
	})
	a.nudgeNow(w, id)
}

func TestAgent_BatchesABurstOfRegistrations(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launch()
		a := w.start()
		pass(time.Second)
		wantReported := func(after time.Duration, want int) {
			t.Helper()
			pass(after)
			if newest, _ := w.cloud.report(); len(newest.Instances[0].Services) != want {
				t.Errorf("after %s, %d services are reported, want %d", after, len(newest.Instances[0].Services), want)
			}
		}
		for range 200 {
			w.register(a, id)
			pass(2 * time.Millisecond)
		}
		wantReported(200*time.Millisecond, 200)
		for _, call := range []string{"Assignments", "ReportInstances"} {
			if count := len(w.cloud.times(call)); count > 30 {
				t.Errorf("200 registrations caused %d calls of %s, want at most 30", count, call)
			}
		}
		pass(time.Second)
		w.register(a, id)
		wantReported(time.Millisecond, 201)
	})
}
