package heartbeats_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// condition returns the condition of n1 with a code; nil: it does not hold.
func condition(w *fixture.Server, code string) *model.NodeCondition {
	synctest.Wait()
	for _, c := range w.Seen(fixture.Ctx).ClusterHealth().NodeConditions {
		if c.Code == code {
			return &c
		}
	}
	return nil
}

// If instances are to stop or terminate while their node is silent, the node has a condition that says so, until its
// next heartbeat.
func TestNodeConditions_InstancesThatCannotEnd(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := joinNode(t, w, "n1")
		ends, stops := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
		w.Report(t, n, firstReport, map[model.InstanceID]model.InstanceStatus{ends.ID: model.Running, stops.ID: model.Running})
		time.Sleep(40 * time.Second)
		if c := condition(w, model.InstancesNotEnding); c != nil {
			t.Errorf("before anything is to end: %+v", c)
		}
		if _, _, err := w.Fleet.TerminateInstance(fixture.Ctx, ends.ID); err != nil {
			t.Fatal(err)
		}
		if _, _, err := w.Fleet.StopInstance(fixture.Ctx, stops.ID); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c := condition(w, model.InstancesNotEnding)
		if c == nil || !strings.Contains(c.Message, "i-1 and 1 more are STOPPING or TERMINATING") || c.Fix == "" {
			t.Fatalf("while the node is silent: %+v", c)
		}
		for _, id := range []model.InstanceID{ends.ID, stops.ID} {
			if e := w.Heartbeats.InstanceEvidence(w.View().Instance(id)); e == nil || !strings.Contains(e.Reason, "n1 is UNHEALTHY") {
				t.Errorf("%s is not ending because of %+v", id, e)
			}
		}
		w.Beat(t, n)
		time.Sleep(2 * time.Second)
		if c := condition(w, model.InstancesNotEnding); c != nil {
			t.Errorf("after the node was heard of: %+v", c)
		}
	})
}

// If a node registers again with less memory than its instance has reserved, the node has a condition that says so,
// until that instance has stopped.
func TestNodeConditions_LessCapacityThanReserved(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		const cpus, memoryMB, reducedMemoryMB = 2, 1024, 300
		n := w.Join(t, "n1", cpus, memoryMB)
		i := w.Launch(t, fixture.Launch(model.Small))
		smaller := fixture.NodeInput("n1", cpus, reducedMemoryMB)
		smaller.UID, smaller.Incarnation, smaller.Epoch = &n.UID, 2, w.Insight.ServerInfo().Epoch
		smaller.Instances = []model.InstanceReportInput{{Machine: i.Machine, Epoch: smaller.Epoch, ID: i.ID, Generation: 1, Status: model.Running}}
		if _, err := w.NodeSync.RegisterNode(fixture.Ctx, smaller); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if c := condition(w, model.CapacityExceeded); c == nil || !strings.Contains(c.Message, "reserved 512 MiB of memory, but the node offers only 300 MiB") {
			t.Fatalf("with less than is reserved: %+v", c)
		}
		if _, _, err := w.Fleet.StopInstance(fixture.Ctx, i.ID); err != nil {
			t.Fatal(err)
		}
		n.Incarnation = 2
		w.Report(t, n, firstReport, map[model.InstanceID]model.InstanceStatus{i.ID: model.Stopped})
		time.Sleep(2 * time.Second)
		if c := condition(w, model.CapacityExceeded); c != nil {
			t.Errorf("after the instance stopped: %+v", c)
		}
	})
}

// The health of a cluster lists a failed service as a condition until the service runs again. The cluster is not
// degraded by that, which scripts rely on.
func TestNodeConditions_ServicesThatFailed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := fixture.Registered(t, h, nil)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceFailed, model.HealthBad))
		time.Sleep(2 * time.Second)
		c := condition(h.Server, model.FailedService)
		if c == nil || c.Object != string(s.ID) || !strings.Contains(c.Message, "muster why "+string(s.ID)) {
			t.Errorf("the condition is %+v", c)
		}
		if health := h.Seen(fixture.Ctx).ClusterHealth(); len(health.NodeConditions) != 1 {
			t.Errorf("conditions of the nodes = %+v, want one", health.NodeConditions)
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		time.Sleep(2 * time.Second)
		if c := condition(h.Server, model.FailedService); c != nil {
			t.Errorf("once it runs: %+v", c)
		}
	})
}
