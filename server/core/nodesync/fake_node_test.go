package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The memory of the instance types, in MiB.
const (
	nanoMB  = 128
	microMB = 256
)

// firstRegistration returns what the agent of a new node registers with. The node has capacity for all tests, and the
// image of fixture.Launch. Its agent has the Incarnation 1, and no features.
func firstRegistration(name string) model.RegisterNodeInput {
	const cpus, memoryMB = 8, 8192
	return fixture.NodeInput(name, cpus, memoryMB)
}

// fakeNode is a registered node for whose agent the test speaks.
type fakeNode struct {
	*model.Node
	server       *fixture.Server
	lastSequence int64
}

// joinNode registers a node.
func joinNode(t *testing.T, server *fixture.Server, registration model.RegisterNodeInput) *fakeNode {
	t.Helper()
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, registration)
	fixture.NoError(t, err)
	return &fakeNode{Node: registered.Node, server: server}
}

// instanceReport is what a node says about one instance.
type instanceReport = model.InstanceReportInput

// nextReport returns a report with the next sequence number. It says that the node has applied all its assignments, and
// has exactly these instances. An instance without a Machine gets its assigned machine, generation and epoch.
func (n *fakeNode) nextReport(instances ...instanceReport) model.ReportInstancesInput {
	epoch := n.server.Insight.ServerInfo().Epoch
	for k := range instances {
		if report := &instances[k]; report.Machine == "" {
			stored := n.server.View().Instance(report.ID)
			report.Machine, report.Generation, report.Epoch = stored.Machine, stored.Generation, epoch
		}
	}
	n.lastSequence++
	return model.ReportInstancesInput{
		UID:             n.UID,
		Incarnation:     n.Incarnation,
		Sequence:        n.lastSequence,
		Epoch:           epoch,
		AppliedRevision: n.server.Fleet.DesiredRevision(n.Node),
		Instances:       instances,
	}
}

// send delivers a report, which the server must accept. It returns the machines that the node is told to remove.
func (n *fakeNode) send(t *testing.T, report model.ReportInstancesInput) (toRemove []string) {
	t.Helper()
	toRemove, _, err := n.server.NodeSync.ReportInstances(fixture.Ctx, report)
	fixture.NoError(t, err)
	return toRemove
}

// sendReport sends the nextReport with these instances.
func (n *fakeNode) sendReport(t *testing.T, instances ...instanceReport) (toRemove []string) {
	t.Helper()
	return n.send(t, n.nextReport(instances...))
}

// reportNoInstances tells the server that the node has applied all its assignments, and has no instance.
func (n *fakeNode) reportNoInstances(t *testing.T) {
	t.Helper()
	n.sendReport(t)
}

// sendHeartbeat returns the server's answer to a heartbeat.
func (n *fakeNode) sendHeartbeat(t *testing.T) *model.Beat {
	t.Helper()
	answer, err := n.server.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation})
	fixture.NoError(t, err)
	return answer
}

// fetchAssignments returns all that the node is to run, in the order of the instances' ids.
func (n *fakeNode) fetchAssignments(t *testing.T) *model.Assignments {
	t.Helper()
	assignments, err := n.server.NodeSync.Assignments(fixture.Ctx, n.UID, n.Incarnation)
	fixture.NoError(t, err)
	return assignments
}

// launchRunningInstance launches an instance, which the node then reports as its only one, and as RUNNING.
func launchRunningInstance(t *testing.T, node *fakeNode) *model.Instance {
	t.Helper()
	instance := node.server.Launch(t, fixture.Launch(model.Nano))
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running})
	return node.server.View().Instance(instance.ID)
}
