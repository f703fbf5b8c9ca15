package discovery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A service gets its entry only after it has been healthy for its StableFor, and loses it as soon as a check fails.
func TestStability_EntryComesAfterStableForAndGoesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
		input := serviceWithEntry("web")
		input.StableFor = 10 * time.Second
		input.Checks = []model.Check{{Name: "tcp", Kind: model.TCPCheck}}
		web := deployService(t, cluster, input)

		notCheckedYet := fixture.ServiceReport(web, model.ServiceRunning, model.HealthUnknown)
		reportServices(t, cluster, notCheckedYet)
		wantNoEntry(t, cluster.Server, "web")

		passing := healthy(web)
		passing.Checks = []model.CheckResult{{Name: "tcp", Status: model.CheckOK}}
		reportServices(t, cluster, passing)
		wantNoEntry(t, cluster.Server, "web") // StableFor has not passed
		if cluster.Discovery.NotRegistered(cluster.Service(web.ID)) == "" {
			t.Error("NotRegistered gives no reason for the missing entry")
		}

		time.Sleep(input.StableFor)
		wantOneEntry(t, cluster.Server, "web")
		// Refresh lets the feed renew the TTL of the entry.
		if inFeed := feed.Entries(); len(inFeed) != 1 || !inFeed[0].Refresh {
			t.Errorf("the feed has %+v, want one entry that it may refresh", inFeed)
		}

		failing := unhealthy(web)
		failing.Checks = []model.CheckResult{{Name: "tcp", Status: model.CheckCritical}}
		reportServices(t, cluster, failing)
		wantNoEntry(t, cluster.Server, "web")
		fixture.Equal(t, "entries in the feed", 0, len(feed.Entries()))
		wantConsistentChangeLog(t, cluster.Server)
	})
}

// Any one fault in the report of a service takes its entry away, although all else is well. The entry returns with the
// next good report.
func TestStability_EachFaultOfAServiceWithdrawsItsEntry(t *testing.T) {
	t.Parallel()
	firstPasses := model.CheckResult{Name: "first", Status: model.CheckOK}
	secondPasses := model.CheckResult{Name: "second", Status: model.CheckOK}
	secondWarns := model.CheckResult{Name: "second", Status: model.CheckWarning}
	for _, test := range []struct {
		name     string
		addFault func(*model.ServiceReportInput)
	}{
		{
			name:     "it is unhealthy",
			addFault: func(report *model.ServiceReportInput) { report.Health = model.HealthBad },
		},
		{
			name:     "a check has no result",
			addFault: func(report *model.ServiceReportInput) { report.Checks = []model.CheckResult{firstPasses} },
		},
		{
			name: "a check warns",
			addFault: func(report *model.ServiceReportInput) {
				report.Checks = []model.CheckResult{firstPasses, secondWarns}
			},
		},
		{
			name: "its process is restarting",
			addFault: func(report *model.ServiceReportInput) {
				report.Status, report.PID = model.ServiceRestarting, nil
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed := &fixture.Feed{}
				cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
				input := serviceWithEntry("web")
				input.Checks = []model.Check{
					{Name: "first", Kind: model.TCPCheck},
					{Name: "second", Kind: model.TCPCheck},
				}
				good := healthy(deployService(t, cluster, input))
				good.Checks = []model.CheckResult{firstPasses, secondPasses}
				reportServices(t, cluster, good)
				wantOneEntry(t, cluster.Server, "web")

				faulty := good
				test.addFault(&faulty)
				reportServices(t, cluster, faulty)
				wantNoEntry(t, cluster.Server, "web")
				fixture.Equal(t, "entries in the feed", 0, len(feed.Entries()))

				reportServices(t, cluster, good)
				wantOneEntry(t, cluster.Server, "web")
			})
		})
	}
}

// A service loses its entry when its instance fails, even if the same report still calls the service healthy.
func TestStability_AFailedInstanceWithdrawsTheEntryOfItsService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
		web := deployService(t, cluster, serviceWithEntry("web"))
		reportServices(t, cluster, healthy(web))
		wantOneEntry(t, cluster.Server, "web")

		const instanceStatus = model.Failed
		cluster.ReportStatus(t, instanceStatus, healthy(web))

		wantNoEntry(t, cluster.Server, "web")
		fixture.Equal(t, "entries in the feed", 0, len(feed.Entries()))
	})
}

// A service that was told to stop loses its entry at once, although it keeps running for its last clients.
func TestStability_AStopWithdrawsTheEntryWhileTheServiceStillRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
		web := deployService(t, cluster, serviceWithEntry("web"))
		reportServices(t, cluster, healthy(web))
		wantOneEntry(t, cluster.Server, "web")

		_, _, err := cluster.Services.StopService(fixture.Ctx, web.ID)
		fixture.NoError(t, err)
		reportServices(t, cluster, healthy(web)) // the process still runs

		wantNoEntry(t, cluster.Server, "web")
		fixture.Equal(t, "entries in the feed", 0, len(feed.Entries()))
	})
}

// After a restart, the server knows the health of a service only from its database. It publishes no new entry for the
// service until the node has sent a heartbeat.
func TestStability_NoNewEntryAfterARestartUntilTheNodeIsHeard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir(), Feed: &fixture.Feed{}}
		cluster := startClusterWithOneInstance(t, setup)
		input := serviceWithEntry("web")
		input.StableFor = 5 * time.Second
		web := deployService(t, cluster, input)
		reportServices(t, cluster, healthy(web))
		wantNoEntry(t, cluster.Server, "web") // StableFor has not passed

		cluster.Stop()
		restarted := fixture.Open(t, setup)
		time.Sleep(2 * input.StableFor)
		wantNoEntry(t, restarted, "web")

		restarted.Beat(t, cluster.TheNode)
		wantOneEntry(t, restarted, "web")
	})
}

// A node can find that the port of a service is closed to other hosts. That may be on purpose, so the service loses its
// entry only if it has RequireReachable, and only for that time.
func TestStability_AnUnreachablePortMattersOnlyWithRequireReachable(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name                   string
		requireReachable       bool
		wantEntriesWhileClosed int
	}{
		{name: "with RequireReachable", requireReachable: true, wantEntriesWhileClosed: 0},
		{name: "without RequireReachable", requireReachable: false, wantEntriesWhileClosed: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: &fixture.Feed{}})
				input := serviceWithEntry("web")
				input.RequireReachable = test.requireReachable
				web := deployService(t, cluster, input)
				reportServices(t, cluster, healthy(web))
				wantOneEntry(t, cluster.Server, "web")

				ofAnotherService := model.NodeConditionInput{Code: model.PortUnreachable, Object: "svc-99"}
				reportNodeConditions(t, cluster, []model.NodeConditionInput{ofAnotherService})
				wantOneEntry(t, cluster.Server, "web")

				// Now the port of web itself is closed. The node reports that as a notice, and not as a fault.
				ofWeb := model.NodeConditionInput{Code: model.PortUnreachable, Object: string(web.ID), Notice: true}
				reportNodeConditions(t, cluster, []model.NodeConditionInput{ofWeb})
				awaitPublishing()
				fixture.Equal(t, "entries of web", test.wantEntriesWhileClosed, len(lookUp(t, cluster.Server, "web")))

				reportNodeConditions(t, cluster, nil) // the port is reachable again
				wantOneEntry(t, cluster.Server, "web")
			})
		})
	}
}

// reportNodeConditions sends a heartbeat that says that the node has exactly these conditions.
func reportNodeConditions(t *testing.T, cluster *fixture.Host, conditions []model.NodeConditionInput) {
	t.Helper()
	node := cluster.TheNode
	heartbeat := model.HeartbeatInput{UID: node.UID, Incarnation: node.Incarnation, Conditions: &conditions}
	_, err := cluster.Heartbeats.Heartbeat(fixture.Ctx, heartbeat)
	fixture.NoError(t, err)
}
