package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A machine (container) that the server has not launched may still be needed. It is never removed, but becomes an
// UNKNOWN instance with the next free id, and counts against the capacity of its node.
func TestUnknownMachine_IsKeptAndReservesCapacity(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	launched := server.Launch(t, fixture.Launch(model.Nano)) // i-1
	foreign := runningMicroOfAnotherCluster()

	// Repeated reports must neither order its removal nor create further instances.
	for range 3 {
		report := node.nextReport(foreign)
		report.AppliedRevision = 0 // the agent does not know of i-1 yet
		fixture.Equal(t, "machines to remove", 0, len(node.send(t, report)))
	}

	unknown := fixture.WantStatus(t, server, "i-2", model.Unknown)
	fixture.Equal(t, "machine", foreign.Machine, unknown.Machine)
	fixture.Equal(t, "type", model.Micro, unknown.Type)
	fixture.Equal(t, "capacity is reserved", true, unknown.Reserved)
	fixture.Equal(t, "instances of the node", 2, server.Fleet.Allocated(node.Node).Instances)
	fixture.Equal(t, "reserved memory of the node", nanoMB+microMB, server.Fleet.Allocated(node.Node).MemoryMB)
	fixture.WantStatus(t, server, launched.ID, model.Provisioning)
	fixture.Equal(t, "id of the next launch", "i-3", server.Launch(t, fixture.Launch(model.Nano)).ID)
}

// A machine (container) that the server has not launched becomes an UNKNOWN instance, here with the first free id, i-1.
// Nobody has asked for that instance, so it has not failed when its machine disappears. It is TERMINATED.
func TestUnknownMachine_IsTerminatedWhenItDisappears(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	node.sendReport(t, runningMicroOfAnotherCluster())
	fixture.WantStatus(t, server, "i-1", model.Unknown)

	node.reportNoInstances(t)

	fixture.WantStatus(t, server, "i-1", model.Terminated)
}

// A machine (container) that the server has not launched becomes an UNKNOWN instance, here with the first free id, i-1.
// An operator can adopt that instance once. It is then an ordinary instance, which keeps the name of its machine,
// because its disk has that name.
func TestUnknownMachine_CanBeAdopted(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	foreign := runningMicroOfAnotherCluster()
	// A container's name ends with the instance's id and generation (the count of its starts) in its own cluster.
	foreign.Machine, foreign.ID, foreign.Generation = "ffffff-i-10-3", "i-10", 3
	node.sendReport(t, foreign)
	unknown := fixture.WantStatus(t, server, "i-1", model.Unknown)

	adopted, _, err := server.Fleet.AdoptInstance(fixture.Ctx, unknown.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Running, adopted.Status)
	fixture.Equal(t, "machine", "ffffff-i-10-3", adopted.Machine)
	_, _, err = server.Fleet.AdoptInstance(fixture.Ctx, unknown.ID)
	fixture.WantCode(t, err, model.Conflict)

	// Its reports now apply, and a start changes only the generation at the end of the machine's name.
	foreign.Status, foreign.ExitCode = model.Failed, new(7)
	node.sendReport(t, foreign)
	fixture.WantStatus(t, server, adopted.ID, model.Failed)
	started, _, err := server.Fleet.StartInstance(fixture.Ctx, adopted.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "machine after a start", "ffffff-i-10-4", started.Machine)
}

// A machine (container) that the server has not launched becomes an UNKNOWN instance, here with the first free id, i-1.
// An operator can terminate that instance. The node is then told to end its machine, and to remove it if it appears
// again.
func TestUnknownMachine_CanBeTerminated(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	foreign := runningMicroOfAnotherCluster()
	node.sendReport(t, foreign)
	id := fixture.WantStatus(t, server, "i-1", model.Unknown).ID

	terminating, _, err := server.Fleet.TerminateInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.Equal(t, "status", model.Terminating, terminating.Status)

	// While the node still has the container, it is told to terminate it.
	node.sendReport(t, foreign)
	fixture.WantStatus(t, server, id, model.Terminating)
	assignment := node.fetchAssignments(t).Instances[0]
	fixture.Equal(t, "assigned machine", foreign.Machine, assignment.Machine)
	fixture.Equal(t, "its desired state", model.WantTerminated, assignment.Desired)

	node.reportNoInstances(t)
	fixture.WantStatus(t, server, id, model.Terminated)

	// The container appears again.
	toRemove := node.sendReport(t, foreign)
	fixture.Equal(t, "machines to remove", []string{foreign.Machine}, toRemove)
}

// runningMicroOfAnotherCluster returns the report of a machine with the size MICRO, which this server has not launched.
func runningMicroOfAnotherCluster() instanceReport {
	return instanceReport{
		Machine:    "ffffff-i-9-1",
		Epoch:      "0123456789abcdef",
		ID:         "i-9",
		Generation: 1,
		Status:     model.Running,
		CPULimit:   50,
		MemLimitMB: microMB,
		BaseImage:  "minimal",
	}
}
