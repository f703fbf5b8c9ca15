package discovery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// serve has a service of a node's run and register itself.
func serve(w *fixture.HeartbeatCluster, k int) {
	w.T.Helper()
	node := fmt.Sprint("n", k)
	i := w.Launch(w.T, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: &node})
	w.Report(w.T, w.Machines[k], 1, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
	in := fixture.Web(i.ID)
	in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	s, _, err := w.DeployService(fixture.Ctx, in)
	if err != nil {
		w.T.Fatal(err)
	}
	info := w.ServerInfo()
	_, _, err = w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: w.Machines[k].UID, Incarnation: 1, Sequence: 2, Epoch: info.Epoch, AppliedRevision: w.DesiredRevision(w.Machines[k]),
		Instances: []model.InstanceReportInput{{
			Machine: i.Machine, Epoch: info.Epoch, ID: i.ID, Generation: i.Generation, Status: model.Running,
			Services: []model.ServiceReportInput{fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)},
		}},
	})
	if err != nil {
		w.T.Fatal(err)
	}
}

func TestGate_TheBrakeHoldsEntries(t *testing.T) {
	t.Parallel()
	fixture.WithHeartbeats(t, 5, func(w *fixture.HeartbeatCluster) {
		for k := range w.Machines {
			serve(w, k)
		}
		w.Advance(15 * time.Second)
		w.Registered("while all are well", 5, 0)
		w.Silence(true, 0)
		w.Advance(time.Minute)
		w.Registered("without one node", 4, 0)
		w.Silence(false, 0)
		w.Advance(time.Minute)
		w.Registered("when it is back", 5, 0)
		w.Silence(true, 0, 1, 2, 3)
		w.Advance(10 * time.Minute)
		w.WantBrake("after 10 min", model.Holds)
		w.Registered("while the brake holds", 1, 4)
		found, err := w.Registrations(model.RegistrationFilter{Service: "web"}, true)
		if err != nil || len(found.Entries) != 1 || found.Entries[0].Status != model.EntryRegistered {
			t.Errorf("preferred are %+v, %v", found, err)
		}
		w.Silence(false, 0)
		w.Advance(15 * time.Second)
		w.Registered("when one returned", 2, 3)
		w.Silence(false, 1, 2, 3)
		w.Advance(time.Minute)
		w.Registered("when all returned", 5, 0)
		w.Silence(true, 0, 1, 2, 3)
		w.Advance(10 * time.Minute)
		w.Registered("while the brake holds again", 1, 4)
		if _, _, err := w.ReleaseBrake(fixture.Ctx, "they burnt down"); err != nil {
			t.Fatal(err)
		}
		w.Advance(15 * time.Second)
		w.Registered("once it is released", 1, 0)
	})
}
