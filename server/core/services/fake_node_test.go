package services_test

import (
	"cmp"
	"context"
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// fakeNode is a registered node for whose agent the test speaks.
type fakeNode struct {
	*model.Node
	server      *fixture.Server
	sentReports int64
	key         model.Principal // only for a node from joinNodeWithGrants
}

// nodeRegistration returns what the agent of a new node registers with. Like an old agent, it names no features.
func nodeRegistration(id string) model.RegisterNodeInput {
	const cpus, memoryMB = 4, 4096
	return fixture.NodeInput(id, cpus, memoryMB)
}

// joinNode registers a new node, whose agent has no features.
func joinNode(t *testing.T, server *fixture.Server, id string) *fakeNode {
	t.Helper()
	return joinNodeWithFeatures(t, server, id, nil)
}

// joinNodeWithFeatures registers a new node, whose agent has exactly these features.
func joinNodeWithFeatures(t *testing.T, server *fixture.Server, id string, features []string) *fakeNode {
	t.Helper()
	input := nodeRegistration(id)
	input.Features = features
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.NoError(t, err)
	return &fakeNode{Node: registered.Node, server: server}
}

const (
	// nodeAddress is where the requests of a node from joinNodeWithGrants come from.
	nodeAddress = "192.0.2.1"
	// serverPort is a port of that node which a muster server uses.
	serverPort = 9000
)

// joinNodeWithGrants joins the node n1, whose agent has all features and a key of its own with these grants. The grant
// "feed=prod/cache" lets that key publish the service cache in the cluster prod.
func joinNodeWithGrants(t *testing.T, server *fixture.Server, grants ...string) *fakeNode {
	t.Helper()
	_, token := server.JoinTokenWith(t, model.CreateJoinTokenInput{Grants: grants})
	node := &fakeNode{server: server}
	node.useKey(t, server.MustJoin(t, token, fixture.NewMachine(t), "n1").Key)
	node.registerWithAddress(t, nodeAddress)
	return node
}

// useKey makes the agent authenticate with another key.
func (n *fakeNode) useKey(t *testing.T, keyText string) {
	t.Helper()
	key, err := n.server.Access.Authenticate(keyText, nodeAddress)
	fixture.NoError(t, err)
	n.key = key
}

// asAgent returns the context of a request with the node's key.
func (n *fakeNode) asAgent() context.Context { return model.WithPrincipal(fixture.Ctx, n.key) }

// registerWithAddress registers the node n1 with its own key, and claims that the node has this address.
func (n *fakeNode) registerWithAddress(t *testing.T, address string) {
	t.Helper()
	input := nodeRegistration("n1")
	input.Addr = address
	input.Features = append(model.Features(), fmt.Sprint("reserves-server-tcp-", serverPort))
	registered, err := n.server.NodeSync.RegisterNode(n.asAgent(), input)
	fixture.NoError(t, err)
	n.Node = registered.Node
}

// What a node says about one instance, and about one service in it.
type (
	instanceReport = model.InstanceReportInput
	serviceReport  = model.ServiceReportInput
)

// healthyReport says that the process of a service runs, and is healthy.
func healthyReport(service *model.Service) serviceReport {
	return fixture.ServiceReport(service, model.ServiceRunning, model.HealthOK)
}

// trySendReport tells the server that the node has applied its assignments up to a revision, and has exactly these
// instances. An instance without a machine or a generation gets the present one.
func (n *fakeNode) trySendReport(appliedRevision int64, instances ...instanceReport) error {
	epoch := n.server.Insight.ServerInfo().Epoch
	for k := range instances {
		report := &instances[k]
		stored := n.server.View().Instance(report.ID)
		report.Machine = cmp.Or(report.Machine, stored.Machine)
		report.Generation = cmp.Or(report.Generation, stored.Generation)
		report.Epoch = epoch
	}
	n.sentReports++
	_, _, err := n.server.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID:             n.UID,
		Incarnation:     n.Incarnation,
		Sequence:        n.sentReports,
		Epoch:           epoch,
		AppliedRevision: appliedRevision,
		Instances:       instances,
	})
	return err
}

// sendReportAsOf reports these instances for a node that has applied its assignments only up to a revision.
func (n *fakeNode) sendReportAsOf(t *testing.T, appliedRevision int64, instances ...instanceReport) {
	t.Helper()
	fixture.NoError(t, n.trySendReport(appliedRevision, instances...))
}

// sendReport tells the server that the node has applied all its assignments, and has exactly these instances.
func (n *fakeNode) sendReport(t *testing.T, instances ...instanceReport) {
	t.Helper()
	n.sendReportAsOf(t, n.server.Fleet.DesiredRevision(n.Node), instances...)
}

// reportServices tells the server that the node's only instance runs, and has exactly these services.
func (n *fakeNode) reportServices(t *testing.T, id model.InstanceID, services ...serviceReport) {
	t.Helper()
	n.sendReport(t, instanceReport{ID: id, Status: model.Running, Services: services})
}

// reportRunningWithoutServices tells the server that the node's only instance runs, and has no service.
func (n *fakeNode) reportRunningWithoutServices(t *testing.T, id model.InstanceID) {
	t.Helper()
	n.reportServices(t, id)
}

// reportNoInstances tells the server that the node has applied all its assignments, and has no instance.
func (n *fakeNode) reportNoInstances(t *testing.T) {
	t.Helper()
	n.sendReport(t)
}

// reconnect sends the first report after a restart of the server. Until then, the node gets no assignments.
func (n *fakeNode) reconnect(t *testing.T) {
	t.Helper()
	n.server.Returns(t, n.Node)
}

// fetchOnlyAssignment returns what the server tells the node about its only instance.
func (n *fakeNode) fetchOnlyAssignment(t *testing.T) *model.Assignment {
	t.Helper()
	assignments, err := n.server.NodeSync.Assignments(fixture.Ctx, n.UID, n.Incarnation)
	fixture.NoError(t, err)
	if len(assignments.Instances) != 1 {
		t.Fatalf("assigned instances = %+v, want one", assignments.Instances)
	}
	return assignments.Instances[0]
}

// launchRunningInstance launches an instance, which the node then reports as its only one, and as RUNNING.
func launchRunningInstance(t *testing.T, node *fakeNode) *model.Instance {
	t.Helper()
	instance := node.server.Launch(t, fixture.Launch(model.Nano))
	node.reportRunningWithoutServices(t, instance.ID)
	return node.server.View().Instance(instance.ID)
}
