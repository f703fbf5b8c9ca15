package e2e_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/test/sqlitetest"
	"github.com/muster-cloud/muster/model"
	serverstate "github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/store"
)

// quietHour is a registry, and a node with a service whose check says something else each time.
type quietHour struct {
	*registry.Registry
	t        *testing.T
	host     *drivertest.Host
	services *deploy.Manager
	news     chan struct{}
	instance *model.Instance
	node     *model.Node
	runs     atomic.Int64 // of the check
	sequence int64
}

// idle is an agent that looks by itself.
type idle struct{}

func (idle) Nudge(context.Context, serverstate.Nudge) error { return nil }

func (idle) Identify(context.Context, *model.Node) (model.NodeUID, int64, error) {
	return "", 0, model.Errorf(model.Unavailable, "no server answers")
}

func newQuietHour(t *testing.T, ctx context.Context) *quietHour {
	q := &quietHour{t: t, host: drivertest.NewHost(), news: make(chan struct{}, 1)}
	sqlitetest.AwaitInterrupts(t)
	st, err := store.Open(ctx, store.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = st.Close() })
	deps := registry.Deps{Store: st, History: st, Hub: watch.New(st, watch.Options{}), Agents: idle{}, Logger: slog.New(slog.DiscardHandler)}
	if q.Registry, err = registry.Open(ctx, deps, registry.Options{}); err != nil {
		t.Fatal(err)
	}
	q.Heartbeats.Listening()
	q.host.Program("httpd", func(p *drivertest.Process) int { <-p.Killed; return 0 })
	q.host.Program("plugin", func(p *drivertest.Process) int { p.Print("%d users", q.runs.Add(1)); return 0 })
	q.services = deploy.New(deploy.Options{Driver: drivertest.NewFake(q.host), Changed: func() {
		select {
		case q.news <- struct{}{}:
		default:
		}
	}})
	return q
}

// launch has an instance run on the node.
func (q *quietHour) launch(ctx context.Context) {
	q.t.Helper()
	joined, err := q.NodeSync.RegisterNode(ctx, model.RegisterNodeInput{
		ID: "n1", Hostname: "n1", Addr: "127.0.0.1", Port: 8080, Role: model.Compute, CPUCount: 4, MemoryMB: 4096, Incarnation: 1, Images: []string{"minimal"},
	})
	if err != nil {
		q.t.Fatal(err)
	}
	q.node = joined.Node
	if q.instance, _, err = q.Fleet.LaunchInstance(ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"}); err != nil {
		q.t.Fatal(err)
	}
	_, err = drivertest.NewFake(q.host).Launch(ctx, driver.Spec{
		Machine: q.instance.Machine, Disk: "c1-i-1", Instance: string(q.instance.ID), Generation: 1, Hostname: "a", Image: "minimal", CPUPercent: 25, MemoryMB: 128,
	})
	if err != nil {
		q.t.Fatal(err)
	}
	q.report(ctx)
}

// report does what an agent does: it beats, fetches what is desired, and tells how it is.
func (q *quietHour) report(ctx context.Context) {
	q.t.Helper()
	if _, err := q.Heartbeats.Heartbeat(ctx, model.HeartbeatInput{UID: q.node.UID, Incarnation: 1}); err != nil {
		q.t.Fatal(err)
	}
	assigned, err := q.NodeSync.Assignments(ctx, q.node.UID, 1)
	if err != nil {
		q.t.Fatal(err)
	}
	for _, a := range assigned.Instances {
		q.services.Want([]deploy.Machine{{Name: a.Machine, Running: true, Services: a.Services}})
	}
	q.sequence++
	_, _, err = q.NodeSync.ReportInstances(ctx, model.ReportInstancesInput{
		UID: q.node.UID, Incarnation: 1, Sequence: q.sequence, Epoch: assigned.Epoch, AppliedRevision: assigned.DesiredRevision,
		Instances: []model.InstanceReportInput{{
			Machine: q.instance.Machine, Epoch: assigned.Epoch, ID: q.instance.ID, Generation: q.instance.Generation, Status: model.Running,
			Services: q.services.Reports(q.instance.Machine),
		}},
	})
	if err != nil {
		q.t.Fatal(err)
	}
}

// pass reports each 10 s, and whenever there is news.
func (q *quietHour) pass(ctx context.Context, span time.Duration) {
	q.t.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); {
		select {
		case <-q.news:
		case <-time.After(10 * time.Second):
		}
		q.report(ctx)
	}
}

// TestServices_AnHourOfOutput has a check run once a second for an hour, and say something else each time.
func TestServices_AnHourOfOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		q := newQuietHour(t, ctx)
		done := make(chan error, 2)
		go func() { done <- q.Run(ctx) }()
		go func() { done <- q.services.Run(ctx) }()
		defer func() {
			cancel()
			q.host.Close()
			for range 2 {
				if err := <-done; err != nil {
					t.Error(err)
				}
			}
		}()
		q.launch(ctx)
		s, _, err := q.Services.DeployService(ctx, model.DeployServiceInput{
			InstanceID: &q.instance.ID, Name: "web", Command: []string{"httpd"},
			Checks: []model.Check{{Name: "users", Kind: model.ExecCheck, Command: []string{"plugin"}, Interval: time.Second}},
		})
		if err != nil {
			t.Fatal(err)
		}
		q.pass(ctx, time.Minute)
		if got := q.Service(s.ID); got.Status != model.ServiceRunning || q.Services.ServiceHealth(got) != model.HealthOK {
			t.Fatalf("it is %+v", got)
		}
		before, reports, runs := q.Insight.ServerInfo().Revision, q.sequence, q.runs.Load()
		q.pass(ctx, time.Hour)
		synctest.Wait()
		if now := q.Insight.ServerInfo().Revision; now != before {
			t.Errorf("an hour made %d changes, want none", now-before)
		}
		if n := q.runs.Load() - runs; n < 3590 || q.sequence-reports < 360 {
			t.Errorf("the check ran %d times, and there were %d reports: that proves nothing", n, q.sequence-reports)
		}
		last := q.Services.CheckResultsThen(q.Service(s.ID))
		var users int64
		if _, err := fmt.Sscanf(last[0].Output, "%d users", &users); err != nil || users < q.runs.Load()-15 {
			t.Errorf("after %d runs the check is said to have found %+v", q.runs.Load(), last)
		}
	})
}
