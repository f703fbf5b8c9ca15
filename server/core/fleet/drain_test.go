package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A node that drains takes no new instance. Its instances may end by themselves until the deadline, at which the server
// stops the rest. The drain is done when none runs, and lasts until the node is uncordoned, that is, opened for new
// instances again.
func TestDrainNode_StopsRemainingInstancesAtItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const deadline = 30 * time.Second
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1"})
		quick := server.Launch(t, fixture.Launch(model.Nano))
		slow := server.Launch(t, fixture.Launch(model.Nano))
		node.sendReport(t,
			instanceReport{ID: quick.ID, Status: model.Running},
			instanceReport{ID: slow.ID, Status: model.Running})

		input := model.DrainNodeInput{ID: "n1", Deadline: new(deadline), Reason: "disk swap"}
		draining, _, err := server.Fleet.DrainNode(fixture.Ctx, input)
		fixture.NoError(t, err)
		if draining.Schedulable || draining.Drain == nil {
			t.Fatalf("node = %+v, want it cordoned and draining", draining)
		}
		_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Nano))
		fixture.WantCode(t, err, model.NoCapacity)

		// Before the deadline, one instance ends by itself, and the other is left alone.
		node.sendReport(t,
			instanceReport{ID: quick.ID, Status: model.Stopped},
			instanceReport{ID: slow.ID, Status: model.Running})
		sleepWithHeartbeats(t, node, deadline-3*time.Second)
		fixture.WantStatus(t, server, slow.ID, model.Running)

		// After the deadline, the server stops the other.
		sleepWithHeartbeats(t, node, 6*time.Second)
		stopping := fixture.WantStatus(t, server, slow.ID, model.Stopping)
		fixture.Equal(t, "desired state", model.WantStopped, stopping.Desired)
		fixture.Equal(t, "reason", "its node is drained", stopping.StatusReason)
		if drain := server.View().LiveNode("n1").Drain; !drain.Stopping || drain.Done != nil {
			t.Errorf("drain = %+v, want it stopping instances, and not done", drain)
		}

		// The node confirms that stop, which completes the drain.
		node.sendReport(t,
			instanceReport{ID: quick.ID, Status: model.Stopped},
			instanceReport{ID: slow.ID, Status: model.Stopped})
		sleepWithHeartbeats(t, node, 2*time.Second) // the server looks at its drains periodically
		if drain := server.View().LiveNode("n1").Drain; drain.Done == nil {
			t.Errorf("drain = %+v, want it done", drain)
		}

		uncordoned, _, err := server.Fleet.UncordonNode(fixture.Ctx, "n1")
		fixture.NoError(t, err)
		if !uncordoned.Schedulable || uncordoned.Drain != nil {
			t.Errorf("node = %+v, want it schedulable and without a drain", uncordoned)
		}
		wantConsistentChangeLog(t, server)
	})
}

// Uncordoning a node cancels its drain, so the deadline stops nothing.
func TestDrainNode_IsCancelledByUncordon(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, server *fixture.Server, _ *fixture.CountingStore) {
		const deadline = 5 * time.Second
		node := joinNode(t, server, nodeSpec{ID: "n1"})
		instance := launchRunningInstance(t, node, fixture.Launch(model.Nano))
		_, _, err := server.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: new(deadline)})
		fixture.NoError(t, err)

		_, _, err = server.Fleet.UncordonNode(fixture.Ctx, "n1")
		fixture.NoError(t, err)
		sleepWithHeartbeats(t, node, 5*deadline)

		fixture.WantStatus(t, server, instance.ID, model.Running)
	})
}

// A deadline counts from now, so a negative one would lie in the past.
func TestDrainNode_RefusesANegativeDeadline(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})

	_, _, err := server.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: new(-time.Minute)})

	fixture.WantCode(t, err, model.Invalid)
}
