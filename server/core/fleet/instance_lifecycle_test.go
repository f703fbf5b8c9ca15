package fleet_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An instance is STOPPING until its node reports its end. It is then STOPPED, even if it had to be killed, and releases
// its capacity.
func TestStopInstance_EndsWithTheReportOfTheNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	id := launchRunningInstance(t, node, fixture.Launch(model.Small)).ID
	fixture.WantStatus(t, server, id, model.Running)

	stopping, _, err := server.Fleet.StopInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Stopping, stopping.Status)
	fixture.Equal(t, "desired state", model.WantStopped, stopping.Desired)

	node.sendReport(t, instanceReport{ID: id, Status: model.Running})
	fixture.WantStatus(t, server, id, model.Stopping)

	node.sendReport(t, instanceReport{ID: id, Status: model.Failed, Reason: "killed"})
	stopped := fixture.WantStatus(t, server, id, model.Stopped)
	fixture.Equal(t, "capacity is reserved", false, stopped.Reserved)
}

// A stopped instance has released its capacity. It starts again only if that capacity is still free. Its generation,
// which counts its starts, then rises.
func TestStartInstance_NeedsFreeCapacityOnItsNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: smallMB}) // fits one SMALL instance
	id := launchRunningInstance(t, node, fixture.Launch(model.Small)).ID
	_, _, err := server.Fleet.StopInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	node.sendReport(t, instanceReport{ID: id, Status: model.Stopped})
	takesCapacity := server.Launch(t, fixture.Launch(model.Small))

	_, _, err = server.Fleet.StartInstance(fixture.Ctx, id)
	fixture.WantCode(t, err, model.NoCapacity)

	// The other instance is terminated, and the node's next report lacks it.
	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, takesCapacity.ID)
	fixture.NoError(t, err)
	node.sendReport(t, instanceReport{ID: id, Status: model.Stopped})

	started, _, err := server.Fleet.StartInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Provisioning, started.Status)
	fixture.Equal(t, "generation", 2, started.Generation)
	if !strings.HasSuffix(started.Machine, "-i-1-2") {
		t.Errorf("container name = %q, want it to end with the id and the new generation", started.Machine)
	}
}

// The generation counts the starts of an instance: the launch is 1, and each restart adds one. The instance keeps its
// capacity, so a full node is no obstacle.
func TestRestartInstance_RaisesTheGenerationAndKeepsCapacity(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: smallMB}) // fits one SMALL instance
	id := launchRunningInstance(t, node, fixture.Launch(model.Small)).ID

	for _, wantGeneration := range []int64{2, 3} {
		restarted, _, err := server.Fleet.RestartInstance(fixture.Ctx, id)

		fixture.NoError(t, err)
		fixture.Equal(t, "generation", wantGeneration, restarted.Generation)
		fixture.Equal(t, "status", model.Provisioning, restarted.Status)
		fixture.Equal(t, "capacity is reserved", true, restarted.Reserved)
		node.sendReport(t, instanceReport{ID: id, Status: model.Running}) // completes the restart
	}
}

// An instance is TERMINATING, and can't be started, until a report of its node lacks it.
func TestTerminateInstance_EndsWhenTheNodeNoLongerHasIt(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	id := launchRunningInstance(t, node, fixture.Launch(model.Small)).ID

	terminating, _, err := server.Fleet.TerminateInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Terminating, terminating.Status)
	_, _, err = server.Fleet.StartInstance(fixture.Ctx, id)
	fixture.WantCode(t, err, model.Conflict)

	node.sendReport(t, instanceReport{ID: id, Status: model.Running})
	fixture.WantStatus(t, server, id, model.Terminating)

	node.reportNoInstances(t)
	fixture.WantStatus(t, server, id, model.Terminated)
}

// The record of a terminated instance is deleted after the option TerminatedTTL, and the change log says so.
func TestTerminateInstance_RecordIsDeletedAfterItsRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const retention = 5 * time.Second
		server := fixture.Open(t, fixture.Setup{Opts: core.Options{TerminatedTTL: retention}})
		node := joinNode(t, server, nodeSpec{ID: "n1"})
		id := server.Launch(t, fixture.Launch(model.Nano)).ID
		_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, id)
		fixture.NoError(t, err)
		node.reportNoInstances(t) // confirms the termination

		sleepWithHeartbeats(t, node, 2*retention)

		fixture.Equal(t, "the instance", nil, server.View().Instance(id))
		fixture.Equal(t, "its last change is a deletion", true, newestChangesOf(t, server, id)[0].Deleted)
		_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, id)
		fixture.WantCode(t, err, model.NotFound)
	})
}
