package health_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// freezableDisk lets each commit and each read of the log hang between freeze and thaw, as a network disk can.
type freezableDisk struct {
	thawed atomic.Pointer[chan struct{}] // nil: it was never frozen
	thaw   func()
}

func (d *freezableDisk) freeze(t *testing.T) {
	thawed := make(chan struct{})
	d.thawed.Store(&thawed)
	d.thaw = sync.OnceFunc(func() { close(thawed) })
	t.Cleanup(d.thaw)
}

// restartOnFreezableDisk also removes the nodes, because their simulated reports would hang with the disk.
func restartOnFreezableDisk(t *testing.T, cluster *testCluster) *freezableDisk {
	t.Helper()
	for _, id := range []string{"n1", "n2", "n3"} {
		_, _, err := cluster.Fleet.RemoveNode(fixture.Ctx, id)
		fixture.NoError(t, err)
	}
	disk := &freezableDisk{}
	cluster.Setup.Fault = func(at store.Point) error {
		waitsForDisk := at == store.BeforeCommit || at == store.BeforeRead
		if thawed := disk.thawed.Load(); thawed != nil && waitsForDisk {
			<-*thawed
		}
		return nil
	}
	cluster.restartServer()
	return disk
}

// deployWithoutWaiting starts a commit, and returns its error after a second at the latest.
func deployWithoutWaiting(cluster *testCluster, name string) error {
	ctx, cancel := context.WithTimeout(fixture.Ctx, time.Second)
	defer cancel()
	app := webApp()
	app.Name, app.Replicas = name, new(0)
	_, err := cluster.Apps.DeployApp(ctx, app)
	return err
}

func addMonitor(cluster *testCluster) {
	monitor := model.AddAlertTargetInput{Name: "monitor", URL: cluster.Other.URL, HeartbeatEvery: new(time.Minute)}
	cluster.AddTarget(monitor)
}

// A commit that hangs returns no error, and no later change can be stored. After half a minute every view says so, from
// memory. When the commit returns, the server continues by itself, and the change log catches up.
func TestProblems_AHangingCommitIsCriticalInEveryView(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const code = "DISK_FAILED"
		disk := restartOnFreezableDisk(t, cluster)
		addMonitor(cluster)
		start := cluster.Insight.ServerInfo().Cursor
		subscription := subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth()})

		disk.freeze(t)
		fixture.WantCode(t, deployWithoutWaiting(cluster, "first"), model.Unavailable)
		cluster.RunFor(25 * time.Second)

		fixture.Equal(t, "the problems of a commit that is only slow", 0, len(listProblems(fixture.Ctx, cluster)))
		fixture.NoError(t, cluster.Insight.StorageFailure())

		cluster.RunFor(15 * time.Second)

		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/" + code})
		wantEventsOfCode(t, subscription.newEvents(), code,
			eventsOfCode{Condition: []string{"HOLDS"}, Problem: []string{"CRITICAL"}})
		wantContains(t, cluster.ConditionText(), code, "a write hangs")
		wantContains(t, whyTextOfCluster(cluster), "CRITICAL "+code, "does not respond", "journalctl -k")
		fixture.Equal(t, "the severity in the console", model.SeverityCritical, whyOfConsole(cluster).Severity)
		wantContains(t, cluster.Insight.StorageFailure().Error(), "a write hangs")
		wantContains(t, deployWithoutWaiting(cluster, "second").Error(), "the change was not saved")
		_, err := cluster.Insight.LastChanges(fixture.Ctx, []string{"n1"}, 1)
		wantContains(t, err.Error(), "does not respond")
		heartbeats := len(cluster.Other.Accepted())
		cluster.RunFor(3 * time.Minute)
		fixture.Equal(t, "the calls of the monitor", heartbeats, len(cluster.Other.Accepted()))

		disk.thaw()
		cluster.RunFor(50 * time.Second)

		wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "cluster/" + code})
		wantEventsOfCode(t, subscription.newEvents(), code,
			eventsOfCode{Condition: []string{"CLEAR"}, Problem: []string{"RESOLVED"}})
		wantEventsOfCode(t, healthEventsSince(t, cluster, start), code,
			eventsOfCode{Condition: []string{"HOLDS", "CLEAR"}, Problem: []string{"CRITICAL", "RESOLVED"}})
		fixture.Equal(t, "the calls of the monitor", heartbeats+1, len(cluster.Other.Accepted()))
		fixture.NoError(t, cluster.Insight.StorageFailure())
		fixture.NoError(t, deployWithoutWaiting(cluster, "third"))
	})
}

// The commit that hangs may be that of another alert. Both alerts still go out, once each.
func TestProblems_AnAlertWhoseCommitHangsHoldsBackNoOther(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.Setup.Opened = func(r *registry.Registry) { r.Core.Backups = lateBackups{isLate: newSetFlag()} }
		disk := restartOnFreezableDisk(t, cluster)
		cluster.RunFor(20 * time.Second) // the problem is stored, and its alert is not due yet

		disk.freeze(t)
		cluster.RunFor(time.Minute)

		wantNewAlerts(t, cluster,
			alert{Type: notify.Problem, Subject: "cluster/BACKUP_LATE"},
			alert{Type: notify.Problem, Subject: "cluster/DISK_FAILED"})

		disk.thaw()
		cluster.RunFor(time.Minute)

		wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "cluster/DISK_FAILED"})
	})
}

// A full disk stops the calls of the monitor too, even if the monitor is the only target.
func TestProblems_AServerWithAFullDiskCallsNoMonitor(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		_, _, err := cluster.Alerts.RemoveTarget(fixture.Ctx, "hook")
		fixture.NoError(t, err)
		repair := causeProblem(t, cluster, "DISK_FAILED")
		cluster.RunFor(5 * time.Second)

		addMonitor(cluster)
		cluster.RunFor(2 * time.Minute)

		fixture.Equal(t, "the calls of the monitor", 0, len(cluster.Other.Accepted()))

		repair()
		cluster.RunFor(10 * time.Second)

		fixture.Equal(t, "the calls of the monitor after the repair", 1, len(cluster.Other.Accepted()))
	})
}

// DISK_FAILED takes the place of DISK_LOW when the disk is full. That is no reason for an all-clear.
func TestProblems_ALowDiskGetsNoAllClearWhenItFails(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		disk := &changingDisk{}
		disk.state.Store(&model.Disk{Free: 1, Size: tebibyte})
		cluster.restartServerWith(func(r *registry.Registry) { disk.Store, r.Store = r.Store, disk })
		cluster.RunFor(time.Minute)
		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/DISK_LOW"})

		disk.state.Store(&model.Disk{Size: tebibyte, Failure: "the disk is full"})
		cluster.RunFor(2 * time.Minute)

		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/DISK_FAILED"})

		disk.state.Store(&model.Disk{Free: tebibyte, Size: tebibyte})
		cluster.RunFor(time.Minute)

		wantNewAlerts(t, cluster,
			alert{Type: notify.Resolved, Subject: "cluster/DISK_LOW"},
			alert{Type: notify.Resolved, Subject: "cluster/DISK_FAILED"})
	})
}

// changingDisk is a store whose disk is in the state that the test has set last.
type changingDisk struct {
	registry.Store
	state atomic.Pointer[model.Disk]
}

func (d *changingDisk) CheckDisk(context.Context) (model.Disk, error) { return *d.state.Load(), nil }
