package nodesync_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// If the whole disk of the server is put back to a backup, only the nodes know of it. Their reports make the server
// begin one new epoch, which is the id of its history since the last restore. Instances that were launched after the
// backup keep running, with the status UNKNOWN: the server has no record of their machines (containers).
func TestRestore_IsNoticedFromTheReportsOfNodes(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	a, b := joinAgent(t, server, "a"), joinAgent(t, server, "b")
	inBackup := launchOnNode(t, server, "a")
	a.startAssignedInstances(t, server)
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)

	// After the backup, each node gets a new instance.
	server = fixture.Open(t, setup)
	a.reconnect(t, server)
	b.reconnect(t, server)
	laterOnB := launchOnNode(t, server, "b")
	b.startAssignedInstances(t, server)
	laterOnA := launchOnNode(t, server, "a")
	a.startAssignedInstances(t, server)
	server.Stop()

	// The backup is put back. Both nodes report, and the answers order no removal.
	restoreBackup()
	server = fixture.Open(t, setup)
	epochOfBackup := server.Insight.ServerInfo().Epoch
	fixture.Equal(t, "machines that b is to remove", 0, len(b.reportWhatRuns(t, server)))
	fixture.Equal(t, "machines that a is to remove", 0, len(a.reportWhatRuns(t, server)))

	newEpoch := server.Insight.ServerInfo().Epoch
	if newEpoch == epochOfBackup {
		t.Error("the server has begun no new epoch")
	}
	fixture.Equal(t, "the condition RESTORED holds", true, server.View().Holds(model.Restored))
	fixture.WantStatus(t, server, inBackup.ID, model.Running)
	unknown := unknownInstancesByMachine(server)
	if len(unknown) != 2 || unknown[laterOnA.Machine] == nil || unknown[laterOnB.Machine] == nil {
		t.Fatalf("UNKNOWN instances = %v, want %s and %s", unknown, laterOnA.Machine, laterOnB.Machine)
	}

	// After a restart of the server, the same reports are no further restore.
	server.Stop()
	server = fixture.Open(t, setup)
	a.reportWhatRuns(t, server)
	b.reportWhatRuns(t, server)
	fixture.Equal(t, "epoch after a restart", newEpoch, server.Insight.ServerInfo().Epoch)

	// Terminating an UNKNOWN instance leaves the instance from the backup alone.
	_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, unknown[laterOnB.Machine].ID)
	fixture.NoError(t, err)
	assignmentOfInBackup := a.fetch(t, server).Instances[0] // the oldest instance comes first
	fixture.Equal(t, "desired state of the instance from the backup", model.WantRunning, assignmentOfInBackup.Desired)
}

// A restored server issues an id a second time if no node has reported yet. The node gets no assignments until it has
// reported. The new instance then gets another machine (container) and address than the one that already runs under its
// id.
func TestRestore_SeparatesTwoInstancesWithTheSameID(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	agent := joinAgent(t, server, "n1")
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)

	// After the backup, an instance is launched, and runs.
	server = fixture.Open(t, setup)
	agent.reconnect(t, server)
	beforeRestore := launchOnNode(t, server, "n1")
	agent.startAssignedInstances(t, server)
	server.Stop()

	// The restored server does not know that instance, and launches another before the node has reported.
	restoreBackup()
	server = fixture.Open(t, setup)
	afterRestore := launchOnNode(t, server, "n1")
	fixture.Equal(t, "id issued after the restore", beforeRestore.ID, afterRestore.ID)
	_, err := server.NodeSync.Assignments(fixture.Ctx, agent.Node.UID, agent.Node.Incarnation)
	fixture.WantCode(t, err, model.UnknownNode)

	// The node reports the instance from before the restore, and may keep it.
	fixture.Equal(t, "machines to remove", 0, len(agent.reportWhatRuns(t, server)))

	unknown := unknownInstancesByMachine(server)[beforeRestore.Machine]
	if unknown == nil || unknown.ID == afterRestore.ID {
		t.Errorf("the machine from before the restore is %+v, want an UNKNOWN instance with a new id", unknown)
	}
	separated := fixture.WantStatus(t, server, afterRestore.ID, model.Provisioning)
	if separated.Machine == beforeRestore.Machine || separated.Addr == beforeRestore.Addr {
		t.Errorf("the new instance has the machine %s at %s, want both to be its own",
			separated.Machine, separated.Addr)
	}
	agent.startAssignedInstances(t, server)
	fixture.WantStatus(t, server, afterRestore.ID, model.Running)

	// From now on, ids skip a range that the server may have used before the restore.
	const skippedIDs = 10_000
	next := launchOnNode(t, server, "n1")
	number, err := strconv.Atoi(strings.TrimPrefix(string(next.ID), "i-"))
	fixture.NoError(t, err)
	if number < skippedIDs || number >= 2*skippedIDs {
		t.Errorf("the next id is %s, want one just above %d", next.ID, skippedIDs)
	}
}

// lastingAgent is a simulated agent whose machines keep running while the server is restarted or restored.
type lastingAgent struct{ fixture.AgentMemory }

// joinAgent registers a node with a lastingAgent.
func joinAgent(t *testing.T, server *fixture.Server, name string) *lastingAgent {
	t.Helper()
	return &lastingAgent{fixture.AgentMemory{Node: joinNode(t, server, firstRegistration(name)).Node}}
}

// reconnect sends the first report after a start of the server, without which the agent gets no assignments.
func (a *lastingAgent) reconnect(t *testing.T, server *fixture.Server) {
	t.Helper()
	server.Returns(t, a.Node)
}

// fetch returns the agent's assignments, and starts the machines among them that are new.
func (a *lastingAgent) fetch(t *testing.T, server *fixture.Server) *model.Assignments {
	t.Helper()
	a.Fetches(t, server)
	return a.Desired
}

// reportWhatRuns reports the agent's machines and services. It returns the machines that the agent is told to remove.
func (a *lastingAgent) reportWhatRuns(t *testing.T, server *fixture.Server) (toRemove []string) {
	t.Helper()
	return a.Reports(t, server)
}

// startAssignedInstances fetches the assignments, and reports their instances as running.
func (a *lastingAgent) startAssignedInstances(t *testing.T, server *fixture.Server) {
	t.Helper()
	a.fetch(t, server)
	a.reportWhatRuns(t, server)
}

// backUpDatabase copies the database of a stopped server. restore puts the copy back, and leaves no sign of that.
func backUpDatabase(t *testing.T, dir string) (restore func()) {
	t.Helper()
	return fixture.Snapshot(t, dir)
}

func launchOnNode(t *testing.T, server *fixture.Server, node string) *model.Instance {
	t.Helper()
	return server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: &node})
}

func unknownInstancesByMachine(server *fixture.Server) map[string]*model.Instance {
	unknown := map[string]*model.Instance{}
	for instance := range server.View().InstancesIn(model.Unknown) {
		unknown[instance.Machine] = instance
	}
	return unknown
}
