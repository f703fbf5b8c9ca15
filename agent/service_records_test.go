package agent_test

import (
	"maps"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// A server that was restored from a backup learns from records which services it has lost. So each report has them,
// also the first one of a new agent, which has no assignments yet.
func TestAgent_ReportsEachRecordWithItsInstance(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		first, second := w.cloud.launch(), w.cloud.launch()
		w.cloud.instances[first].Services = []*model.ServiceAssignment{
			{ID: "svc-1", Desired: model.WantRunning, Announced: true, Record: "one"},
		}
		w.cloud.instances[second].Services = []*model.ServiceAssignment{
			{ID: "svc-2", Desired: model.WantRunning, Announced: true, Record: "two"},
		}
		want := map[string]string{"i-1/svc-1": "RUNNING one", "i-2/svc-2": "RUNNING two"}
		a := w.start()
		pass(time.Minute)

		if report, _ := w.cloud.report(); !maps.Equal(statusAndRecord(report.Instances), want) {
			t.Errorf("the report has %q, want %q", statusAndRecord(report.Instances), want)
		}

		a.stop()
		w.start()

		want = map[string]string{"i-1/svc-1": "PENDING one", "i-2/svc-2": "PENDING two"}
		if got := statusAndRecord(w.cloud.registrations()[1].Instances); !maps.Equal(got, want) {
			t.Errorf("the new agent registers with %q, want %q", got, want)
		}
	})
}

// statusAndRecord returns the status and the record of each reported service, by "instance/service".
func statusAndRecord(instances []model.InstanceReportInput) map[string]string {
	found := map[string]string{}
	for _, instance := range instances {
		for _, service := range instance.Services {
			found[string(instance.ID)+"/"+string(service.ID)] = string(service.Status) + " " + service.Record
		}
	}
	return found
}
