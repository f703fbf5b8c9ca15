package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A stop and a start that someone has asked for are no faults of an instance or its service: both are BUSY while the
// change is in progress, and IDLE while stopped. A start that fails is a fault, and CRITICAL.
func TestSeverity_AStopIsIdleAndAFailedStartIsCritical(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startInstanceWithHealthyService(t)

		_, _, err := cluster.server.Fleet.StopInstance(fixture.Ctx, cluster.instanceID)
		fixture.NoError(t, err)
		wantSeverities(t, cluster, severities{Instance: model.SeverityBusy, Service: model.SeverityBusy})

		reportInstance(t, cluster, model.Stopped, model.BecauseStopped)
		wantSeverities(t, cluster, severities{Instance: model.SeverityIdle, Service: model.SeverityIdle})

		_, _, err = cluster.server.Fleet.StartInstance(fixture.Ctx, cluster.instanceID)
		fixture.NoError(t, err)
		wantSeverities(t, cluster, severities{Instance: model.SeverityBusy, Service: model.SeverityBusy})

		reportInstance(t, cluster, model.Failed, model.BecauseStartFailed)
		wantSeverities(t, cluster, severities{Instance: model.SeverityCritical, Service: model.SeverityCritical})
	})
}

// An operator starts a failed instance in rescue mode to repair it. The instance and its service then have the severity
// IDLE (out of use on purpose), whatever the node reports, until a normal start.
func TestSeverity_RescueModeIsIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startInstanceWithHealthyService(t)
		reportInstance(t, cluster, model.Failed, model.BecauseStartFailed)

		_, _, err := cluster.server.Fleet.RescueInstance(fixture.Ctx, cluster.instanceID)
		fixture.NoError(t, err)
		reportRunningAndHealthy(t, cluster)
		wantSeverities(t, cluster, severities{Instance: model.SeverityIdle, Service: model.SeverityIdle})

		_, _, err = cluster.server.Fleet.RestartInstance(fixture.Ctx, cluster.instanceID) // ends rescue mode
		fixture.NoError(t, err)
		reportRunningAndHealthy(t, cluster)
		wantSeverities(t, cluster, severities{Instance: model.SeverityOK, Service: model.SeverityOK})
	})
}

// An instance that reboots is BUSY (changing, and no fault). If its node finds the boot slow, it is a WARNING, and its
// service is CRITICAL. Both are OK once the boot has ended.
func TestSeverity_ARebootIsBusyUntilItsBootHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startInstanceWithHealthyService(t)

		reportInstance(t, cluster, model.Failed, model.BecauseRebooted)
		wantSeverities(t, cluster, severities{Instance: model.SeverityBusy, Service: model.SeverityBusy})

		sleepWithHeartbeats(t, cluster.node, 3*time.Second) // the server restarts the instance
		reportInstance(t, cluster, model.Provisioning, model.BecauseBooting)
		wantSeverities(t, cluster, severities{Instance: model.SeverityBusy, Service: model.SeverityBusy})

		slowBoot := model.NodeConditionInput{Code: model.SlowBoot, Object: string(cluster.instanceID), Message: "slow"}
		keepReportingConditions(t, cluster.node, []model.NodeConditionInput{slowBoot})
		wantSeverities(t, cluster, severities{Instance: model.SeverityWarning, Service: model.SeverityCritical})

		// The boot ends, so the node no longer reports it as slow.
		keepReportingConditions(t, cluster.node, []model.NodeConditionInput{})
		reportRunningAndHealthy(t, cluster)
		sleepWithHeartbeats(t, cluster.node, 2*time.Second) // lets the server act on that report
		wantSeverities(t, cluster, severities{Instance: model.SeverityOK, Service: model.SeverityOK})
	})
}

// After a reboot of its node, a running instance boots again without an order of the server. It is BUSY (changing, and
// no fault) until the node finds the boot slow, and OK once the boot has ended.
func TestSeverity_ABootAfterARebootOfTheNodeIsBusyUntilItHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startInstanceWithHealthyService(t)

		// The node has rebooted, and reports that the instance, which was RUNNING, boots.
		reportInstance(t, cluster, model.Provisioning, model.BecauseBooting)
		wantSeverities(t, cluster, severities{Instance: model.SeverityBusy, Service: model.SeverityBusy})

		slowBoot := model.NodeConditionInput{Code: model.SlowBoot, Object: string(cluster.instanceID), Message: "slow"}
		keepReportingConditions(t, cluster.node, []model.NodeConditionInput{slowBoot})
		wantSeverities(t, cluster, severities{Instance: model.SeverityWarning, Service: model.SeverityCritical})

		// The boot ends, so the node no longer reports it as slow.
		keepReportingConditions(t, cluster.node, []model.NodeConditionInput{})
		reportRunningAndHealthy(t, cluster)
		wantSeverities(t, cluster, severities{Instance: model.SeverityOK, Service: model.SeverityOK})
	})
}

// An instance may power itself off, and is then IDLE, which is no fault. But its service should still run, and is
// CRITICAL. That stays so if the node is then drained and switched off, which is only a WARNING for the node.
func TestSeverity_AServiceIsCriticalAfterItsInstanceHasExited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startInstanceWithHealthyService(t)

		reportInstance(t, cluster, model.Stopped, model.BecauseExited)
		wantSeverities(t, cluster, severities{Instance: model.SeverityIdle, Service: model.SeverityCritical})

		_, _, err := cluster.server.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: string(cluster.node.ID)})
		fixture.NoError(t, err)
		time.Sleep(time.Minute) // the node is switched off, and sends no heartbeats
		wantSeverities(t, cluster, severities{Instance: model.SeverityIdle, Service: model.SeverityCritical})
		node := cluster.node
		// A subscriber to health events and a query see the same severity of the node.
		fixture.Equal(t, "the node's last event", model.SeverityWarning, cluster.lastEventSeverity[string(node.UID)])
		fixture.Equal(t, "the node's severity", model.SeverityWarning, severityOf(t, cluster.server, string(node.ID)))
	})
}

// watchedCluster has one node, one instance and one service. The test receives its health events.
type watchedCluster struct {
	server            *fixture.Server
	node              *fakeNode
	instanceID        model.InstanceID
	service           *model.Service
	receiveEvents     func() []*model.Event
	lastEventSeverity map[string]model.Severity // by the id of the object, as of the last wantSeverities
}

// startInstanceWithHealthyService starts a server with one node, which runs an instance with the service web.
func startInstanceWithHealthyService(t *testing.T) *watchedCluster {
	t.Helper()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	instance := launchRunningInstance(t, node, fixture.Launch(model.Nano))
	receiveEvents := server.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{})
	service, _, err := server.Services.DeployService(fixture.Ctx, fixture.Web(instance.ID))
	fixture.NoError(t, err)
	cluster := &watchedCluster{
		server:            server,
		node:              node,
		instanceID:        instance.ID,
		service:           service,
		receiveEvents:     receiveEvents,
		lastEventSeverity: map[string]model.Severity{},
	}
	reportRunningAndHealthy(t, cluster)
	sleepWithHeartbeats(t, node, 2*time.Second) // so that the service counts as having worked
	return cluster
}

// reportInstance has the node report a status of the instance, and no services.
func reportInstance(t *testing.T, cluster *watchedCluster, status model.InstanceStatus, reason model.ReasonCode) {
	t.Helper()
	cluster.node.sendReport(t, instanceReport{ID: cluster.instanceID, Status: status, ReasonCode: reason})
}

// reportRunningAndHealthy has the node report that the instance runs, and that its service is healthy.
func reportRunningAndHealthy(t *testing.T, cluster *watchedCluster) {
	t.Helper()
	healthy := fixture.ServiceReport(cluster.service, model.ServiceRunning, model.HealthOK)
	cluster.node.sendReport(t, instanceReport{
		ID:       cluster.instanceID,
		Status:   model.Running,
		Services: []model.ServiceReportInput{healthy},
	})
}

// keepReportingConditions sends heartbeats with exactly these conditions, long enough for the server to act on them.
func keepReportingConditions(t *testing.T, node *fakeNode, conditions []model.NodeConditionInput) {
	t.Helper()
	for range 20 {
		heartbeat := model.HeartbeatInput{UID: node.UID, Incarnation: node.Incarnation, Conditions: &conditions}
		_, err := node.server.Heartbeats.Heartbeat(fixture.Ctx, heartbeat)
		fixture.NoError(t, err)
		time.Sleep(time.Second)
	}
}

type severities struct{ Instance, Service model.Severity }

// wantSeverities expects the same severities from the query why and from the last events of a subscription.
func wantSeverities(t *testing.T, cluster *watchedCluster, want severities) {
	t.Helper()
	for _, event := range cluster.receiveEvents() {
		cluster.lastEventSeverity[event.ObjectID] = *cluster.server.Insight.EventSeverity(fixture.Ctx, event)
	}
	instance, service := string(cluster.instanceID), string(cluster.service.ID)
	fixture.Equal(t, "severities of the last events", want, severities{
		Instance: cluster.lastEventSeverity[instance],
		Service:  cluster.lastEventSeverity[service],
	})
	fixture.Equal(t, "severities of the query", want, severities{
		Instance: severityOf(t, cluster.server, instance),
		Service:  severityOf(t, cluster.server, service),
	})
}

// severityOf returns the severity that the query why gives a node, an instance or a service.
func severityOf(t *testing.T, server *fixture.Server, id string) model.Severity {
	t.Helper()
	const lookUpTag = false
	why, err := server.Insight.Why(fixture.Ctx, id, lookUpTag)
	fixture.NoError(t, err)
	return why.Severity
}
