package fleet_test

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The memory of the instance types, in MiB.
const (
	nanoMB   = 128
	microMB  = 256
	smallMB  = 512
	mediumMB = 1024
)

// nodeSpec describes a compute node.
type nodeSpec struct {
	ID       string
	CPUs     int      // default: 8
	MemoryMB int      // default: 8192
	Features []string // default: none, as with an old agent
	Images   []string // those on its disk; default: "minimal", which fixture.Launch uses
}

// firstRegistration returns what the agent of a new node registers with. Its Incarnation is 1.
func firstRegistration(spec nodeSpec) model.RegisterNodeInput {
	input := fixture.NodeInput(spec.ID, cmp.Or(spec.CPUs, 8), cmp.Or(spec.MemoryMB, 8192))
	input.Features = spec.Features
	if spec.Images != nil {
		input.Images = spec.Images
	}
	return input
}

// fakeNode is a registered node for whose agent the test speaks.
type fakeNode struct {
	*model.Node
	server      *fixture.Server
	sentReports int64
}

// joinNode registers a new node.
func joinNode(t *testing.T, server *fixture.Server, spec nodeSpec) *fakeNode {
	t.Helper()
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, firstRegistration(spec))
	fixture.NoError(t, err)
	return &fakeNode{Node: registered.Node, server: server}
}

// instanceReport is what a node says about one instance. sendReport fills in its machine, generation and epoch.
type instanceReport = model.InstanceReportInput

// sendReport tells the server that the node has applied all its assignments, and has exactly these instances.
func (n *fakeNode) sendReport(t *testing.T, instances ...instanceReport) {
	t.Helper()
	epoch := n.server.Insight.ServerInfo().Epoch
	for k := range instances {
		report := &instances[k]
		stored := n.server.View().Instance(report.ID)
		report.Machine, report.Generation, report.Epoch = stored.Machine, stored.Generation, epoch
		report.Reason = cmp.Or(report.Reason, string(report.ReasonCode))
	}
	n.sentReports++
	_, _, err := n.server.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID:             n.UID,
		Incarnation:     n.Incarnation,
		Sequence:        n.sentReports,
		Epoch:           epoch,
		AppliedRevision: n.server.Fleet.DesiredRevision(n.Node),
		Instances:       instances,
	})
	fixture.NoError(t, err)
}

// reportNoInstances tells the server that the node has applied all its assignments, and has no instance.
func (n *fakeNode) reportNoInstances(t *testing.T) {
	t.Helper()
	n.sendReport(t)
}

// launchRunningInstance launches an instance on a node, which then reports it as its only one, and as RUNNING.
func launchRunningInstance(t *testing.T, node *fakeNode, input model.LaunchInstanceInput) *model.Instance {
	t.Helper()
	input.NodeID = new(string(node.ID))
	instance := node.server.Launch(t, input)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running})
	return node.server.View().Instance(instance.ID)
}

// sleepWithHeartbeats lets virtual time pass, in which the node stays healthy.
func sleepWithHeartbeats(t *testing.T, node *fakeNode, duration time.Duration) {
	t.Helper()
	for end := time.Now().Add(duration); time.Now().Before(end); {
		time.Sleep(min(10*time.Second, time.Until(end)))
		node.server.Beat(t, node.Node)
	}
	synctest.Wait()
}

// wantConsistentChangeLog expects that the change log has only legal steps, and replays to the present state.
func wantConsistentChangeLog(t *testing.T, server *fixture.Server) {
	t.Helper()
	fixture.CheckLog(t, server)
}
