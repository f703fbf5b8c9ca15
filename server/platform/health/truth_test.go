package health_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// An app in a crash loop runs for a while between its crashes. That is one problem of the app and one of its domain,
// with no all-clear in between, also across a restart of the server. The replica gets no problem for flapping on top.
func TestProblems_ACrashLoopIsOneProblem(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const (
			crashCount            = 10
			firstCrashWithOutage  = 4 // the earlier pauses are too short for the ingress to report
			crashOfServersRestart = 7
		)
		cluster.deployWebApp(t, model.HostInput{Host: "a.localhost"})
		cluster.RunFor(time.Minute)
		cluster.keepReportingNoOutage(t) // the ingress sees no failed requests
		start := cluster.Insight.ServerInfo().Cursor

		for crash := 1; crash <= crashCount; crash++ {
			if crash == crashOfServersRestart {
				cluster.restartServer()
			}
			reportReplica(cluster, replicaReport{Behaviour: runsHealthy, Restarts: crash})
			cluster.RunFor(40 * time.Second)

			reportReplica(cluster, replicaReport{Behaviour: crashes, Restarts: crash})
			if crash >= firstCrashWithOutage {
				cluster.keepReportingOutage(t, "a.localhost", routing.NoReplica)
			}
			pauseBeforeRestart := min(time.Second<<crash, time.Minute) // doubles with each crash
			cluster.RunFor(pauseBeforeRestart)
			cluster.keepReportingNoOutage(t)
		}
		reportReplica(cluster, replicaReport{Behaviour: runsHealthy, Restarts: crashCount + 1})
		cluster.RunFor(40 * time.Second)

		// Each problem has one event, its beginning. An all-clear would appear as RESOLVED.
		events := healthEventsSince(t, cluster, start)
		fixture.Equal(t, "the events of the app's problem", []string{"CRITICAL"},
			problemStatusesIn(events, "APP_UNHEALTHY"))
		fixture.Equal(t, "those of the domain's", []string{"CRITICAL"}, problemStatusesIn(events, "HOST_NOT_SERVED"))
		fixture.Equal(t, "those of a flapping replica", nil, problemStatusesIn(events, "SERVICE_FLAPPING"))
		wantContains(t, whyText(t, cluster, "web"), "is UNSTABLE")

		// Both problems end when the app has run for long enough.
		runUntilNoProblem(t, cluster, "APP_UNHEALTHY")
		runUntilNoProblem(t, cluster, "HOST_NOT_SERVED")
	})
}

// The problem of an app lasts while any replica crashes. A replica that has run for long enough is well again before
// that, without a change of its record, and subscribers must learn of it.
func TestProblems_SubscribersSeeOneOfTwoReplicasSettle(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]int{"after two restarts in a row": 1, "after a crash loop": 4} {
		t.Run(name, func(t *testing.T) {
			withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
				const recovering = "i-1"
				_, err := cluster.Apps.DeployApp(fixture.Ctx, fixture.WebApp(2))
				fixture.NoError(t, err)
				cluster.RunFor(time.Minute)
				board := healthtest.NewBoard(t, cluster.Server, model.HealthFilter{})
				plainBoard := healthtest.NewPlainBoard(t, cluster.Server)

				for round := 1; round <= 12; round++ {
					cluster.editReports(func(report *model.InstanceReportInput) {
						report.Services[0].Restarts = 2 * round
						if report.ID == recovering {
							report.Services[0].Restarts = 2 * min(round, restarts)
						}
					})
					cluster.RunFor(10 * time.Second)
					board.Read()
					plainBoard.Read()
					cluster.RunFor(10 * time.Second)
				}

				replica := cluster.View().ServicesOf(recovering)[0]
				fixture.Equal(t, "the query", model.SeverityOK, cluster.Insight.ServiceVerdict(fixture.Ctx, replica).Severity)
				board.WantAgreement()
				plainBoard.WantAgreement()
			})
		})
	}
}

type replicaReport struct {
	Behaviour behaviour
	Restarts  int
}

// reportReplica decides what its node reports from now on of the cluster's only replica.
func reportReplica(cluster *testCluster, replica replicaReport) {
	cluster.editReports(func(report *model.InstanceReportInput) {
		applyBehaviour(&report.Services[0], replica.Behaviour)
		report.Services[0].Restarts = replica.Restarts
	})
}

// If visitors stop requesting the pages that hang, the ingress cannot tell whether those work again. The problem then
// becomes a notice before it ends, and the alert says that nobody has seen a recovery.
func TestProblems_AnOutageThatWasNotSeenToEnd(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		start := cluster.Insight.ServerInfo().Cursor
		cluster.deployWebApp(t, model.HostInput{Host: "a.localhost"})
		cluster.keepReportingOutage(t, "a.localhost", routing.HangingPages)
		cluster.RunFor(2 * time.Minute)
		wantContains(t, whyText(t, cluster, "web"), "that used to work get no answer")

		// Nobody requests those pages any more. The ingress first reports that, and then drops the outage.
		cluster.keepReportingOutage(t, "a.localhost", routing.Unconfirmed)
		cluster.RunFor(2 * time.Minute)
		cluster.keepReportingNoOutage(t)
		cluster.RunFor(2 * time.Minute)

		fixture.Equal(t, "the events of the problem", []string{"WARNING", "NOTICE", "RESOLVED"},
			problemStatusesIn(healthEventsSince(t, cluster, start), "HOST_NOT_SERVED"))
		wantContains(t, fmt.Sprint(allAlerts(cluster)), "a.localhost was not seen to recover")
	})
}

// For an app that runs, why still says what it cannot vouch for: a volume without a backup, and the lack of a check.
// The problem of the backup ends if the operator turns backups off on purpose.
func TestWhy_AnAppThatLooksHealthyMayLackABackupAndACheck(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		causeProblem(t, cluster, "DATA_NOT_BACKED_UP") // runs the app web with the volume data, and without a check
		cluster.RunFor(time.Minute)

		wantContains(t, cluster.Insight.WhyCluster(fixture.Ctx).Summary, "some data has no backup")
		wantContains(t, whyText(t, cluster, "web"),
			"the volume data has no backup", "cannot tell whether clients get answers", "--check")

		never := model.BackupSettings{BackupEvery: new(time.Duration(0))}
		_, err := cluster.Apps.DeployApp(fixture.Ctx, model.DeployAppInput{Name: "web", BackupSettings: never})
		fixture.NoError(t, err)
		runUntilNoProblem(t, cluster, "DATA_NOT_BACKED_UP")
	})
}

// An app whose volume is full is unhealthy, although its process runs. why gives the agent's reason for the app, its
// project and the volume alike.
func TestWhy_AnAppWithAFullVolumeIsUnhealthy(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const app, project, volume = "web", "main", "data"
		cluster.runWebAppWithVolumes(t, volume) // on the instance i-1 of n1, in the default project main

		cluster.keepReportingConditions(t, "n1", model.NodeConditionInput{
			Code:          model.MountFull,
			Object:        "i-1",
			Message:       "its disk is full",
			ReasonSubject: "/data",
		})

		runUntilProblem(t, cluster, "APP_UNHEALTHY")
		for _, object := range []string{app, project, volume} {
			wantContains(t, whyText(t, cluster, object), "its disk is full")
		}
	})
}

// An app whose files do not reach its volume is unhealthy, although its process runs. why gives the agent's reason.
func TestWhy_AnAppThatLacksAMountIsUnhealthy(t *testing.T) {
	t.Parallel()
	for _, code := range []string{model.MountHidden, model.DataNotKept} {
		t.Run(code, func(t *testing.T) {
			withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
				cluster.runWebAppWithVolumes(t, "data") // the app web, on the instance i-1 of n1

				cluster.keepReportingConditions(t, "n1",
					model.NodeConditionInput{Code: code, Object: "i-1", Message: "its files are in no volume"})

				runUntilProblem(t, cluster, "APP_UNHEALTHY")
				wantContains(t, whyText(t, cluster, "web"), "its files are in no volume")
			})
		})
	}
}
