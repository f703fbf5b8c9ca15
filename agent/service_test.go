package agent_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// slowListDriver takes its time to list the machines, once: the slow-th time.
type slowListDriver struct {
	*drivertest.Fake
	slow  int64
	lists atomic.Int64
}

func (h *slowListDriver) List(ctx context.Context) ([]driver.Status, error) {
	if h.lists.Add(1) == h.slow {
		time.Sleep(time.Second)
	}
	return h.Fake.List(ctx)
}

// service has an instance have a service.
func (c *cloud) service(id model.InstanceID, desired model.DesiredStatus) {
	c.serviceWith(id, desired, model.Runtime{})
}

func (c *cloud) serviceWith(id model.InstanceID, desired model.DesiredStatus, runtime model.Runtime) {
	c.with(func() {
		c.revision++
		w := c.instances[id]
		w.since = c.revision
		w.Services = []*model.ServiceAssignment{{
			ID: "svc-1", Generation: 1, Name: "web", Desired: desired, Command: []string{"stubborn"}, Restart: model.RestartPolicy{}.WithDefaults(),
			Runtime: runtime,
		}}
	})
}

// A report that says nothing of a service which is to be removed confirms that it is gone. An agent that has
// just started must not say so before it has looked.
func TestAgent_SaysThatAServiceIsGoneOnceItIs(t *testing.T) {
	for slow := range int64(8) {
		t.Run(fmt.Sprint("slow list ", slow), func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				a := w.start()
				id := w.cloud.launch()
				w.cloud.service(id, model.WantRunning)
				pass(30 * time.Second)
				if !slices.Equal(w.host.Processes(), []string{"k3f9-i-1-1/svc-1"}) {
					t.Fatalf("there are %v", w.host.Processes())
				}
				a.stop()
				w.cloud.service(id, model.WantTerminated)
				_, before := w.cloud.report()
				w.wrap = func(d driver.Driver) driver.Driver { return &slowListDriver{Fake: d.(*drivertest.Fake), slow: slow} }
				w.cloud.confirming = func(in model.ReportInstancesInput) {
					if in.AppliedRevision >= w.cloud.revision && len(in.Instances) == 1 && len(in.Instances[0].Services) == 0 && len(w.host.Processes()) > 0 {
						t.Errorf("report %d confirms what it still has: %v", in.Sequence, w.host.Processes())
					}
				}
				w.start()
				pass(time.Minute)
				newest, n := w.cloud.report()
				if n == before || newest.AppliedRevision < 4 || len(newest.Instances) != 1 || len(newest.Instances[0].Services) != 0 || len(w.host.Processes()) != 0 {
					t.Errorf("in the end it says %+v and has %v", newest, w.host.Processes())
				}
			})
		})
	}
}

// A TTL check doesn't expire during an outage of the server, and gets its whole interval again when the server returns.
func TestAgent_PostponesATTLWhileTheServerIsAway(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start()
		id := w.cloud.launch()
		w.cloud.service(id, model.WantRunning)
		w.cloud.with(func() {
			w.cloud.instances[id].Services[0].Checks = []model.Check{{Name: "a", Kind: model.TTLCheck, Interval: time.Minute}}
		})
		wantHealth := func(after time.Duration, want model.ServiceHealth) {
			t.Helper()
			pass(after)
			if got := w.cloud.seen(id).Services[0].Health; got != want {
				t.Fatalf("health = %s, want %s", got, want)
			}
		}
		wantHealth(30*time.Second, model.HealthUnknown)
		w.cloud.with(func() { w.cloud.fail = func(string) error { return model.Errorf(model.Unavailable, "away") } })
		pass(5 * time.Minute)
		w.cloud.with(func() { w.cloud.fail = nil })
		wantHealth(55*time.Second, model.HealthUnknown)
		wantHealth(30*time.Second, model.HealthBad)
	})
}
