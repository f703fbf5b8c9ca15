package fleet_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A launch chooses a node and an address, and reserves the capacity of the instance's type, all in one commit.
func TestLaunchInstance_PlacesTheInstanceAndReservesCapacity(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", CPUs: 2, MemoryMB: 1024})
	const nodeCPUPercent = 400  // each of the two cores may be promised twice
	const smallCPUPercent = 100 // the type SMALL gets one core

	input := model.LaunchInstanceInput{Name: "web", Type: model.Small, Image: "minimal"}
	instance, revision, err := server.Fleet.LaunchInstance(fixture.Ctx, input)

	fixture.NoError(t, err)
	fixture.Equal(t, "id", "i-1", instance.ID)
	fixture.Equal(t, "name", "web", instance.Name)
	fixture.Equal(t, "status", model.Provisioning, instance.Status)
	fixture.Equal(t, "node", node.UID, instance.NodeUID)
	fixture.Equal(t, "address, the first of the default network", "10.213.0.2", instance.Addr)
	fixture.Equal(t, "CPU limit", smallCPUPercent, instance.CPULimit)
	fixture.Equal(t, "memory limit", smallMB, instance.MemLimitMB)
	fixture.Equal(t, "generation", 1, instance.Generation)
	fixture.Equal(t, "revision", revision, instance.Revision)
	fixture.Equal(t, "desired revision", revision, instance.DesiredRevision)
	if !strings.HasSuffix(instance.Machine, "-i-1-1") {
		t.Errorf("container name = %q, want it to end with the id and the generation", instance.Machine)
	}
	free := server.Fleet.Free(node.Node)
	fixture.Equal(t, "free memory", node.MemoryMB-smallMB, free.MemoryMB)
	fixture.Equal(t, "free CPU", nodeCPUPercent-smallCPUPercent, free.CPUPercent)
}

// A launch notifies the agent, which gets the instance with its environment variables. The change log names the caller,
// but has no values of variables.
func TestLaunchInstance_GivesVariablesToTheNodeButNotToTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1"})

		instance, revision, err := server.Fleet.LaunchInstance(fixture.As("alice"), model.LaunchInstanceInput{
			Type:    model.Small,
			Image:   "minimal",
			Command: []string{"/bin/httpd", "-f"},
			Env:     model.Map{"TOKEN": "secret"},
		})
		fixture.NoError(t, err)
		synctest.Wait() // the server notifies the agent in the background

		fixture.Equal(t, "notifications of the agent", 1, server.FakeAgents.Nudged.Load())
		assigned, err := server.NodeSync.Assignments(t.Context(), node.UID, node.Incarnation)
		fixture.NoError(t, err)
		fixture.Equal(t, "revision of the assignments", revision, assigned.DesiredRevision)
		if len(assigned.Instances) != 1 || assigned.Instances[0].Env["TOKEN"] != "secret" {
			t.Errorf("assignments = %+v, want one instance with its TOKEN", assigned.Instances)
		}

		changes := newestChangesOf(t, server, instance.ID)
		if len(changes) != 1 {
			t.Fatalf("changes = %+v, want only the launch", changes)
		}
		fixture.Equal(t, "actor of the change", "alice", changes[0].Actor)
		if strings.Contains(changes[0].Object, "secret") {
			t.Errorf("the change log has the value of TOKEN: %s", changes[0].Object)
		}
	})
}

// A caller may repeat a launch whose answer was lost. With the same request id it gets the same instance, even after a
// restart of the server.
func TestLaunchInstance_RepeatedRequestIDReturnsTheSameInstance(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	joinNode(t, server, nodeSpec{ID: "n1"})
	input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", RequestID: "r1"}
	first := server.Launch(t, input)

	fixture.Equal(t, "instance of the repetition", first.ID, server.Launch(t, input).ID)

	server.Stop()
	server = fixture.Open(t, setup)
	fixture.Equal(t, "instance of a repetition after a restart", first.ID, server.Launch(t, input).ID)
}

// A request id stands for one input of one caller. That caller can't use it for another input, but others can use it.
func TestLaunchInstance_RequestIDBelongsToOneCallerAndInput(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	nano := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", RequestID: "r1"}
	micro := model.LaunchInstanceInput{Type: model.Micro, Image: "minimal", RequestID: "r1"}
	ofAlice, _, err := server.Fleet.LaunchInstance(fixture.As("alice"), nano)
	fixture.NoError(t, err)

	_, _, err = server.Fleet.LaunchInstance(fixture.As("alice"), micro)
	fixture.WantCode(t, err, model.Conflict)

	ofBob, _, err := server.Fleet.LaunchInstance(fixture.As("bob"), nano)
	fixture.NoError(t, err)
	if ofBob.ID == ofAlice.ID {
		t.Errorf("bob got alice's instance %s, want a new one", ofBob.ID)
	}
}

// A refused launch does not use up its request id, so the caller can correct the input and try again.
func TestLaunchInstance_RequestIDIsFreeAfterARefusal(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	input := model.LaunchInstanceInput{Type: model.Large, Image: "minimal", RequestID: "r1"}
	input.NodeSelector = model.Map{"zone": "nowhere"} // no node has this label
	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, input)
	fixture.WantCode(t, err, model.NoCapacity)

	input.NodeSelector = nil
	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, input)

	fixture.NoError(t, err)
}

// If there is no node, or none fits, a launch is refused with NO_CAPACITY. The error has the reason of each node.
func TestLaunchInstance_SaysWhyEachNodeRefuses(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Micro))
	fixture.WantCode(t, err, model.NoCapacity)

	// Three nodes join, none of which can take another MICRO: one is cordoned (closed for new instances), one has the
	// wrong role, and one has too little memory left.
	joinNode(t, server, nodeSpec{ID: "cordoned"})
	_, _, err = server.Fleet.CordonNode(fixture.Ctx, "cordoned", "disk swap")
	fixture.NoError(t, err)
	gateway := firstRegistration(nodeSpec{ID: "gateway"})
	gateway.Role = model.ServiceRole
	_, err = server.NodeSync.RegisterNode(fixture.Ctx, gateway)
	fixture.NoError(t, err)
	const leftMB = 44
	joinNode(t, server, nodeSpec{ID: "small", MemoryMB: microMB + leftMB})
	server.Launch(t, fixture.Launch(model.Micro)) // only "small" can take it

	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, fixture.Launch(model.Micro))

	fixture.WantCode(t, err, model.NoCapacity)
	refusal, _ := errors.AsType[*model.Error](err)
	fixture.Equal(t, "reasons", []model.Refusal{
		{NodeID: "cordoned", Reason: "it is cordoned", ReasonCode: model.BecauseCordoned},
		{NodeID: "gateway", Reason: "its role is SERVICE, not COMPUTE"},
		{NodeID: "small", Reason: "44 MiB of memory are free, 256 are needed", Need: new(microMB), Have: new(leftMB)},
	}, refusal.Details["nodes"].([]model.Refusal))
}

// An unknown image is a mistake in the input, not a lack of capacity. The error lists the images that exist.
func TestLaunchInstance_RefusesAnUnknownImage(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Images: []string{"minimal"}})

	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "nosuch"})

	fixture.WantCode(t, err, model.Invalid)
	fixture.WantText(t, err, `neither a node nor the server has the image "nosuch" (available: minimal)`)
}

// Queued instances are placed in the order of their launches, once the node has confirmed that capacity is free.
func TestLaunchInstance_PlacesQueuedInstancesInOrder(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: mediumMB})
	fillsNode := server.Launch(t, fixture.Launch(model.Medium))
	queue := model.LaunchInstanceInput{Type: model.Medium, Image: "minimal", Queue: true}
	first := server.Launch(t, queue)
	second := server.Launch(t, queue)
	if first.Status != model.Pending || first.NodeUID != "" || first.Addr != "" {
		t.Fatalf("queued instance = %+v, want it PENDING, without a node or an address", first)
	}

	// The request to terminate frees no capacity yet.
	_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, fillsNode.ID)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, first.ID, model.Pending)

	// The node confirms the termination, which makes room for one of the two.
	node.reportNoInstances(t)
	fixture.WantStatus(t, server, fillsNode.ID, model.Terminated)
	fixture.WantStatus(t, server, second.ID, model.Pending)
	placed := fixture.WantStatus(t, server, first.ID, model.Provisioning)
	fixture.Equal(t, "node", node.UID, placed.NodeUID)
	fixture.Equal(t, "capacity is reserved", true, placed.Reserved)
	if placed.Addr == fillsNode.Addr {
		t.Errorf("the address %s of the terminated instance was reused at once", placed.Addr)
	}
}

// A launch is not queued if it doesn't ask for that, if no node could ever fit it, or if the queue is full.
func TestLaunchInstance_RefusesWhatCannotBeQueued(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opts: core.Options{MaxPending: 2}})
	joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: mediumMB})

	largerThanAnyNode := model.LaunchInstanceInput{Type: model.Large, Image: "minimal", Queue: true}
	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, largerThanAnyNode)
	fixture.WantCode(t, err, model.NoCapacity)

	// One instance fills the node, and two more fill the queue.
	withQueue := model.LaunchInstanceInput{Type: model.Medium, Image: "minimal", Queue: true}
	for range 3 {
		server.Launch(t, withQueue)
	}
	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, withQueue)
	fixture.WantCode(t, err, model.Limit)

	withoutQueue := model.LaunchInstanceInput{Type: model.Medium, Image: "minimal"}
	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, withoutQueue)
	fixture.WantCode(t, err, model.NoCapacity)
}

// A queued instance has no node to wait for, so it is terminated at once. A node that joins later does not get it.
func TestTerminateInstance_TakesAnInstanceOutOfTheQueue(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "full", MemoryMB: mediumMB})
	server.Launch(t, fixture.Launch(model.Medium)) // fills the node
	queued := server.Launch(t, model.LaunchInstanceInput{Type: model.Medium, Image: "minimal", Queue: true})

	terminated, _, err := server.Fleet.TerminateInstance(fixture.Ctx, queued.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Terminated, terminated.Status)

	joinNode(t, server, nodeSpec{ID: "new", MemoryMB: mediumMB})
	fixture.Equal(t, "free memory of the new node", mediumMB, server.Fleet.Free(server.View().LiveNode("new")).MemoryMB)
}

// A queued instance fails if no node fits within its QueueTimeout. It can then be terminated at once.
func TestLaunchInstance_QueuedInstanceFailsAtItsTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const timeout = 5 * time.Second
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "full", MemoryMB: nanoMB})
		server.Launch(t, fixture.Launch(model.Nano)) // fills the node
		queued := server.Launch(t, model.LaunchInstanceInput{
			Type:         model.Nano,
			Image:        "minimal",
			Queue:        true,
			QueueTimeout: new(timeout),
		})

		sleepWithHeartbeats(t, node, 2*timeout)

		failed := fixture.WantStatus(t, server, queued.ID, model.Failed)
		fixture.Equal(t, "reason", "no node fitted before its deadline", failed.StatusReason)
		terminated, _, err := server.Fleet.TerminateInstance(fixture.Ctx, queued.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "status after the termination", model.Terminated, terminated.Status)
	})
}

// With IfMissing, a launch returns the instance that already has its name, unless that one is being terminated.
func TestLaunchInstance_IfMissingReturnsTheLiveInstanceOfThatName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	input := model.LaunchInstanceInput{Name: "box", Type: model.Nano, Image: "minimal", IfMissing: true}
	first := server.Launch(t, input)

	fixture.Equal(t, "instance of a second launch", first.ID, server.Launch(t, input).ID)

	_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, "box")
	fixture.NoError(t, err)
	if server.Launch(t, input).ID == first.ID {
		t.Error("the launch has returned the instance that is being terminated, want a new one")
	}
}

// IfMissing finds an instance by its name, so it needs a name. Of several instances with that name, it returns the
// oldest.
func TestLaunchInstance_IfMissingReturnsTheOldestNamesake(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	for range 2 {
		server.Launch(t, model.LaunchInstanceInput{Name: "box", Type: model.Nano, Image: "minimal"})
	}

	withoutName := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", IfMissing: true}
	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, withoutName)
	wantInvalidField(t, err, "ifMissing")

	withSharedName := model.LaunchInstanceInput{Name: "box", Type: model.Nano, Image: "minimal", IfMissing: true}
	fixture.Equal(t, "the returned instance", "i-1", server.Launch(t, withSharedName).ID)
}

// wantInvalidField expects the error INVALID for a field of the input.
func wantInvalidField(t *testing.T, err error, field string) {
	t.Helper()
	fixture.WantField(t, err, field)
}

// newestChangesOf returns the last few entries of the change log for an instance, newest first.
func newestChangesOf(t *testing.T, server *fixture.Server, id model.InstanceID) []*model.Change {
	t.Helper()
	const limit = 5
	changes, err := server.Insight.LastChanges(fixture.Ctx, []string{string(id)}, limit)
	fixture.NoError(t, err)
	return changes[string(id)]
}
