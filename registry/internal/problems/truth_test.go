package problems_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

// courseSince returns the statuses that a watcher gets for the problems with a code.
func courseSince(p *healthtest.FaultyCluster, start model.Cursor, code string) string {
	told, _ := ofCode(p.Follow(p.T, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{Since: &start})(), code)
	var statuses []string
	for _, o := range told {
		statuses = append(statuses, o.Status())
	}
	return strings.Join(statuses, " ")
}

func TestProblems_ACrashLoopIsOneProblem(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		keepHost(p, true, model.HostInput{Host: "a.localhost"})
		p.RunFor(time.Minute)
		restarts, isDown := 1, false
		p.Tick = func() { reportOutage(p, fixture.When(isDown && restarts > 3, "no-replica")) }
		p.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
			fixture.ApplyBehaviour(&m.Services[0], fixture.When(isDown, "crash"))
			m.Services[0].Restarts = restarts
		}
		start := p.ServerInfo().Cursor
		for k := range 10 {
			if k == 6 {
				healthtest.Reopen(p.AlertCluster, p.Setup)
			}
			p.RunFor(40 * time.Second)
			isDown = true
			p.RunFor(min(time.Second<<restarts, time.Minute))
			isDown = false
			restarts++
		}
		p.RunFor(40 * time.Second)
		fixture.Equal(t, "the app", "CRITICAL", courseSince(p, start, "APP_UNHEALTHY"))
		fixture.Equal(t, "its host", "CRITICAL", courseSince(p, start, "HOST_NOT_SERVED"))
		fixture.Equal(t, "its replica", "", courseSince(p, start, "SERVICE_FLAPPING"))
		healthtest.WantMention(p.AlertCluster, p.Explain("web"), "is UNSTABLE")
		awaitProblems(p, "APP_UNHEALTHY", 0)
		awaitProblems(p, "HOST_NOT_SERVED", 0)
	})
}

func TestProblems_AnOutageThatWasNotSeenToEnd(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		start := p.ServerInfo().Cursor
		plantOutage("pages-hang")(p, true)
		p.RunFor(2 * time.Minute)
		healthtest.WantMention(p.AlertCluster, p.Explain("web"), "that used to work get no answer")
		for _, cause := range []string{"unconfirmed", ""} {
			p.Tick = func() { reportOutage(p, cause) }
			p.RunFor(2 * time.Minute)
		}
		fixture.Equal(t, "its course", "WARNING NOTICE RESOLVED", courseSince(p, start, "HOST_NOT_SERVED"))
		healthtest.WantMention(p.AlertCluster, fmt.Sprint(p.Decode(p.Hook.Accepted())), "a.localhost was not seen to recover")
	})
}

func TestWhy_AnAppThatLooksHealthy(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		plants()["DATA_NOT_BACKED_UP"](p, true)
		p.RunFor(time.Minute)
		healthtest.WantMention(p.AlertCluster, p.WhyCluster(fixture.Ctx).Summary, "some data has no backup")
		for _, text := range []string{"the volume data has no backup", "cannot tell whether clients get answers", "--check"} {
			healthtest.WantMention(p.AlertCluster, p.Explain("web"), text)
		}

		p.MustDeploy(model.DeployAppInput{BackupSettings: model.BackupSettings{BackupEvery: new(time.Duration)}})
		awaitProblems(p, "DATA_NOT_BACKED_UP", 0)

		full := []model.NodeConditionInput{{Code: model.MountFull, Object: "i-1", Message: "its disk is full"}}
		full[0].ReasonSubject = "/data"
		p.Tick = func() {
			_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &full})
			fixture.NoError(t, err)
		}
		awaitProblems(p, "APP_UNHEALTHY", 1)
		for _, name := range []string{"web", "main", "data"} {
			healthtest.WantMention(p.AlertCluster, p.Explain(name), "its disk is full")
		}
	})
}

func TestWhy_AnAppThatLacksAMount(t *testing.T) {
	t.Parallel()
	for _, code := range []string{model.MountHidden, model.DataNotKept} {
		healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
			p.RunWithVolumes("data")
			lack := []model.NodeConditionInput{{Code: code, Object: "i-1", Message: "its files are in no volume"}}
			p.Tick = func() {
				_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &lack})
				fixture.NoError(t, err)
			}
			awaitProblems(p, "APP_UNHEALTHY", 1)
			healthtest.WantMention(p.AlertCluster, p.Explain("web"), "its files are in no volume")
		})
	}
}

func TestUptime_AnOutageBesideAHiddenMount(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		keepHost(p, true, model.HostInput{Host: "a.localhost"})
		hidden := []model.NodeConditionInput{{Code: model.MountHidden, Object: "i-1", Message: "a mount is hidden"}}
		cause := ""
		p.Tick = func() {
			_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &hidden})
			fixture.NoError(t, err)
			reportOutage(p, cause)
		}
		p.RunFor(5 * time.Minute)
		alertsBefore := len(p.Hook.Accepted())
		cause = "frozen"
		p.RunFor(2 * time.Minute)

		reason := p.GroupOf(fixture.Ctx, p.View().Service("svc-1")).Reason
		if !strings.HasPrefix(reason, "requests to a.localhost fail") || !strings.HasSuffix(reason, "a mount is hidden") {
			t.Errorf("reason = %q, want the domain first, and then the mount", reason)
		}
		healthtest.WantMention(p.AlertCluster, fmt.Sprint(p.Decode(p.Hook.Accepted()[alertsBefore:])), "a.localhost")
	})
}
