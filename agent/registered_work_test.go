package agent_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// listCounter counts how often the agent lists the machines.
type listCounter struct {
	*drivertest.Fake
	lists atomic.Int64
}

func (d *listCounter) List(ctx context.Context) ([]driver.Status, error) {
	d.lists.Add(1)
	return d.Fake.List(ctx)
}

// assignRegistered adds a registered service with a record and a TTL check, without notifying the agent.
func (w *world) assignRegistered(id model.InstanceID, service model.ServiceID) {
	w.cloud.with(func() {
		w.cloud.revision++
		instance := w.cloud.instances[id]
		instance.since = w.cloud.revision
		instance.Services = append(instance.Services, &model.ServiceAssignment{
			ID:         service,
			Generation: 1,
			Desired:    model.WantRunning,
			Announced:  true,
			Checks:     []model.Check{model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}.WithDefaults()},
			Record:     "record-of-" + string(service),
		})
	})
}

// A registration and its first status cost one report together, for which the agent does not examine its machines.
func TestAgent_ARegistrationAndItsStatusCostOneReport(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		machines := &listCounter{Fake: drivertest.NewFake(w.host)}
		w.wrap = func(driver.Driver) driver.Driver { return machines }
		id := w.cloud.launch()
		a := w.start()
		pass(time.Second)
		_, reportsBefore := w.cloud.report()

		w.assignRegistered(id, "svc-1")
		a.nudgeNow(w, id)
		pass(time.Second)
		listsBefore := machines.lists.Load()
		w.reportCheck("svc-1")
		pass(time.Millisecond)

		report, reports := w.cloud.report()
		if reports-reportsBefore != 1 {
			t.Errorf("the agent sent %d reports, want 1", reports-reportsBefore)
		}
		if lists := machines.lists.Load() - listsBefore; lists != 0 {
			t.Errorf("the status made the agent list its machines %d times, want 0", lists)
		}
		if revision, _ := w.cloud.now(); report.AppliedRevision != revision {
			t.Errorf("applied revision = %d, want %d", report.AppliedRevision, revision)
		}
		if got, want := statusAndRecord(report.Instances)["i-1/svc-1"], "RUNNING record-of-svc-1"; got != want {
			t.Errorf("the service is reported as %q, want %q", got, want)
		}
	})
}

// The server waits for the confirmation of a removal, so a registration in the same fetch must not postpone it.
func TestAgent_ConfirmsARemovalThatArrivesWithARegistration(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launch()
		w.assignRegistered(id, "svc-1")
		a := w.start()
		pass(time.Second)

		w.cloud.with(func() {
			removed := *w.cloud.instances[id].Services[0]
			removed.Desired = model.WantTerminated
			w.cloud.instances[id].Services = []*model.ServiceAssignment{&removed}
		})
		w.assignRegistered(id, "svc-2")
		a.nudgeNow(w, id)
		pass(time.Millisecond)

		report, _ := w.cloud.report()
		revision, _ := w.cloud.now()
		if services := statusAndRecord(report.Instances); report.AppliedRevision != revision || len(services) != 0 {
			t.Errorf("the report has revision %d and %q, want %d and no service",
				report.AppliedRevision, services, revision)
		}
	})
}

// Each write of the records waits for the disk, so the registrations of one second share a write.
func TestAgent_StoresTheRecordsOfRegistrationsOnceASecond(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launch()
		a := w.start()
		pass(time.Second)
		wantStored := func(when string, want int) {
			t.Helper()
			text, _ := os.ReadFile(filepath.Join(w.dir, "services.json"))
			if got := strings.Count(string(text), "record-of-"); got != want {
				t.Errorf("%s, the file has %d records, want %d", when, got, want)
			}
		}

		w.assignRegistered(id, "svc-1")
		a.nudgeNow(w, id)
		wantStored("after the first registration", 1)

		for _, service := range []model.ServiceID{"svc-2", "svc-3"} {
			w.assignRegistered(id, service)
			a.nudgeNow(w, id)
		}
		wantStored("within the same second", 1)
		pass(time.Second)
		wantStored("a second later", 3)

		w.assignRegistered(id, "svc-4")
		a.nudgeNow(w, id)
		a.stop()
		wantStored("after the agent has stopped", 4)
	})
}
