package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// reportCheckFromNode reports a running service in the node's instance, whose check c has a status.
func reportCheckFromNode(t *testing.T, node *fixture.Host, service *model.Service, status model.CheckStatus) {
	t.Helper()
	const secondsToWait = 0
	fixture.ReportRun(t, node, service, model.CheckResult{Status: status}, secondsToWait)
}

// sleepWithHeartbeats lets whole seconds of virtual time pass, in which the node stays healthy.
func sleepWithHeartbeats(t *testing.T, node *fixture.Host, duration time.Duration) {
	t.Helper()
	for range duration / time.Second {
		node.Beat(t, node.TheNode)
		time.Sleep(time.Second)
	}
}

// openWithOneInstance starts a server with one node, whose agent has no features, and one running instance on it.
func openWithOneInstance(t *testing.T) (*fixture.Server, *fixture.Host, *model.Instance) {
	t.Helper()
	node := fixture.NewHost(t, fixture.Setup{})
	return node.Server, node, node.TheInstance
}

// A lease is a service with a TTL check and RemoveAfter. It is removed only after it has failed for its whole
// RemoveAfter without a break. That time begins again after a restart of the server, and after a maintenance.
func TestLease_CountsAgainAfterARestartAndAMaintenance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const margin, maintenance = 5 * time.Second, 2 * time.Minute
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		lease := register(t, server, leasedDB(hostA)) // nobody ever reports

		time.Sleep(leaseTTL + leaseRemoveAfter - margin)
		fixture.Equal(t, "status before the restart", model.ServiceRunning, server.Service(lease.ID).Status)

		restartAfterDowntime(t, server, setup, time.Hour)
		time.Sleep(leaseRemoveAfter - margin)
		fixture.Equal(t, "status after the restart", model.ServiceRunning, server.Service(lease.ID).Status)

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: "db", Duration: new(maintenance)})
		time.Sleep(maintenance + leaseRemoveAfter - margin)
		fixture.Equal(t, "status after the maintenance", model.ServiceRunning, server.Service(lease.ID).Status)

		time.Sleep(2 * margin)
		fixture.Equal(t, "status after a whole RemoveAfter", model.ServiceRemoved, server.Service(lease.ID).Status)
	})
}

func TestLease_AReportAfterItsExpirySaysToRegisterAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		register(t, server, leasedDB(hostA))
		time.Sleep(2 * (leaseTTL + leaseRemoveAfter))

		_, err := server.ReportCheck(fixture.Ctx, model.ReportCheckInput{ServiceID: "db", Check: "alive", Status: model.CheckOK})

		fixture.Equal(t, "the code", model.NotFound, model.CodeOf(err))
		fixture.WantText(t, err, "register it again")
	})
}

// A lease is a service with RemoveAfter. One that its node checks may have recovered while that node is silent. So its
// failure counts only while that node sends heartbeats.
func TestLease_InAnInstanceWaitsForItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const removeAfter = time.Minute
		server, node, instance := openWithOneInstance(t)
		lease := register(t, server, model.RegisterServiceInput{
			InstanceID:  instance.ID,
			Name:        "api",
			Port:        80,
			RemoveAfter: removeAfter,
			Checks:      []model.Check{{Name: "c", Kind: model.TTLCheck}, {Name: "port", Kind: model.TCPCheck}},
		})

		reportCheckFromNode(t, node, lease, model.CheckCritical)
		sleepWithHeartbeats(t, node, time.Second)
		time.Sleep(2 * removeAfter) // without heartbeats
		fixture.Equal(t, "status on a silent node", model.ServiceRunning, server.Service(lease.ID).Status)

		// The node returns, and the check still fails.
		reportCheckFromNode(t, node, lease, model.CheckCritical)
		sleepWithHeartbeats(t, node, removeAfter+30*time.Second)
		// The lease stays REMOVING until its node confirms the removal.
		fixture.Equal(t, "status after the node's return", model.ServiceRemoving, server.Service(lease.ID).Status)
	})
}

// A program that restarts registers its lease again, and needs time for its first report. So a registration gives a
// failing lease its whole RemoveAfter again, even if no setting changes.
func TestLease_CountsAgainAfterARegistration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const margin = 5 * time.Second
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		input := leasedDB(hostA)
		input.Replace = true
		lease := register(t, server, input) // nobody ever reports
		time.Sleep(leaseTTL + leaseRemoveAfter - margin)

		register(t, server, input)

		time.Sleep(leaseRemoveAfter - margin)
		fixture.Equal(t, "status after the first deadline", model.ServiceRunning, server.Service(lease.ID).Status)
		time.Sleep(2 * margin)
		fixture.Equal(t, "status after a whole RemoveAfter", model.ServiceRemoved, server.Service(lease.ID).Status)
	})
}
