package agent_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// register adds a registered service to an instance, and notifies the agent.
func (w *world) register(a *running, id model.InstanceID, checks ...model.Check) (service model.ServiceID) {
	w.cloud.with(func() {
		w.cloud.revision++
		instance := w.cloud.instances[id]
		instance.since = w.cloud.revision
		service = model.ServiceID(fmt.Sprint("svc-", w.cloud.revision))
		instance.Services = append(instance.Services, &model.ServiceAssignment{
			ID:         service,
			Generation: 1,
			Desired:    model.WantRunning,
			Announced:  true,
			Checks:     checks,
		})
	})
	a.nudgeNow(w, id)
	return service
}

// A burst of 200 service registrations causes at most 50 fetches and 50 reports, but a later single one is reported at
// once.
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
			// About 25 are usual. The race detector's random scheduling adds some reports before the pauses begin.
			if count := len(w.cloud.times(call)); count > 50 {
				t.Errorf("200 registrations caused %d calls of %s, want at most 50", count, call)
			}
		}
		pass(time.Second)
		w.register(a, id)
		wantReported(time.Millisecond, 201)
	})
}

// reportCheck sends the status OK for the check "alive" of a service, and reports whether the agent has accepted it.
func (w *world) reportCheck(service model.ServiceID) bool {
	w.cloud.asks <- model.AgentRequest{ID: 1, Check: &model.CheckRequest{Service: service, Check: "alive", Status: model.CheckOK}}
	return (<-w.cloud.answers).Code == nil
}

// During a burst of registrations, the first status of a TTL check is reported at once, but an unchanged status doesn't
// interrupt the batching.
func TestAgent_AProgramThatWaitsForItsStatusEndsThePauses(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.cloud.launch()
		a := w.start()
		pass(time.Second)
		alive := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}.WithDefaults()
		var service model.ServiceID
		for count := 1; count <= 40; count++ { // the pauses begin after about ten
			service = w.register(a, id, alive)
			pass(time.Millisecond)
			if !w.reportCheck(service) {
				pass(time.Millisecond)
				if !w.reportCheck(service) {
					t.Fatalf("the agent does not know service %d after the second delivery", count)
				}
			}
			pass(time.Millisecond)
			newest, _ := w.cloud.report()
			isHealthy := func(report model.ServiceReportInput) bool {
				return report.ID == service && report.Health == model.HealthOK
			}
			if !slices.ContainsFunc(newest.Instances[0].Services, isHealthy) {
				t.Fatalf("service %d is not reported as healthy 1ms after its status", count)
			}
		}
		before := len(w.cloud.times("ReportInstances"))
		for range 100 {
			w.register(a, id)
			w.reportCheck(service)
			pass(2 * time.Millisecond)
		}
		if count := len(w.cloud.times("ReportInstances")) - before; count > 10 {
			t.Errorf("100 registrations between unchanged statuses caused %d reports, want at most 10", count)
		}
	})
}
