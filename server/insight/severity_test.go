package insight_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestSeverity_OfAService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		changes := h.Follow(t, fixture.Ctx, nil, watch.Request{})
		problems := h.Follow(t, fixture.Ctx, &model.HealthFilter{Kinds: []model.ChangeKind{model.KindProblem}}, watch.Request{})
		changes()
		s := h.Deploy(t, nil)
		for _, health := range []model.ServiceHealth{model.HealthWarning, model.HealthBad, model.HealthOK} {
			h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, health))
			time.Sleep(20 * time.Second)
		}
		fixture.Equal(t, "late events", []string{"web DEPLOYING BUSY", "web RUNNING WARNING", "web RUNNING CRITICAL", "web RUNNING OK"},
			h.EventSeverities(changes(), model.KindService))
		seen := problems()
		fixture.Equal(t, "its problem", []string{"web WARNING WARNING", "web CRITICAL CRITICAL", "web RESOLVED OK"},
			h.EventSeverities(seen, model.KindService))

		time.Sleep(time.Minute)
		fixture.Equal(t, "the node", []string{"n1 UNHEALTHY CRITICAL"}, h.EventSeverities(changes(), model.KindNode))
		present := h.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})()
		fixture.Equal(t, "on a silent node", []string{"web RUNNING CRITICAL"}, h.EventSeverities(present, model.KindService))
		fixture.Equal(t, "the end of one problem", "web RESOLVED CRITICAL", h.EventSeverities(seen, model.KindService)[2])
	})
}

func TestSeverity_ATaskThatSucceedsIsNotUnhealthy(t *testing.T) {
	t.Parallel()
	fixture.WithJob(t, fixture.TidyJob(""), func(t *testing.T, s *fixture.Shop) {
		changes := s.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{})
		changes()
		isBad := func(e *model.Event) bool {
			isUnhealthy := e.Service != nil && e.Service.Health == model.HealthBad
			return isUnhealthy || *s.Insight.EventSeverity(fixture.Ctx, e) == model.SeverityCritical
		}
		s.RunJob()
		s.Acts["tidy"] = "exit 0"
		s.Advance(4 * time.Second)
		s.WantRuns("SUCCEEDED", "")
		fixture.Equal(t, "bad events of a run", false, slices.ContainsFunc(changes(), isBad))
		s.Up(fixture.ShopFile("migrate", "web migrate:COMPLETED", "seed=migrate"))
		fixture.Equal(t, "bad events of one-shots", false, slices.ContainsFunc(changes(), isBad))
		s.Acts["tidy"] = "fail"
		s.RunJob()
		fixture.Equal(t, "bad events of a failed run", true, slices.ContainsFunc(changes(), isBad))
	})
}

func TestSeverity_AServerThatEndsIsUnhealthy(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, func(in *model.DeployServiceInput) { in.Restart = &model.RestartPolicy{When: model.RestartNever} })
	ended := fixture.ServiceReport(s, model.ServiceStopped, model.HealthBad)
	ended.ExitCode = new(0)
	h.ReportStatus(t, model.Running, ended)
	fixture.WantService(t, h, s.ID, model.ServiceStopped, model.HealthBad)
}

func TestSeverity_OverviewFollowsASilentNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		well := fixture.ServiceReport(h.Deploy(t, nil), model.ServiceRunning, model.HealthOK)
		h.ReportStatus(t, model.Running, well)
		var shown atomic.Value
		go func() {
			_ = h.Insight.Overview(fixture.UntilEnd(t), nil, func(e *model.Overview) error {
				for _, line := range e.Updated {
					if line.Kind == model.KindService {
						shown.Store(line.Severity)
					}
				}
				return nil
			})
		}()
		time.Sleep(time.Minute)
		fixture.Equal(t, "a problem while it is silent", true, shown.Load().(model.Severity).IsProblem())
		fixture.NoError(t, fixture.ErrOf(h.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation})))
		h.ReportStatus(t, model.Running, well)
		time.Sleep(5 * time.Second)
		fixture.Equal(t, "after its return", model.SeverityOK, shown.Load().(model.Severity))
	})
}

func TestSeverity_AResumedWatcherLearnsThatAnInstanceHasStarted(t *testing.T) {
	t.Parallel()
	alive := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}
	port := model.Check{Name: "port", Kind: model.TCPCheck}
	t.Run("the node checks it", func(t *testing.T) { wantAfterStartOfInstance(t, "api RUNNING BUSY", alive, port) })
	t.Run("the server keeps it", func(t *testing.T) { wantAfterStartOfInstance(t, "api DEPLOYING BUSY", alive) })
}

// wantAfterStartOfInstance registers api with some checks, and stops and starts its instance. A new watcher and one that
// has paused meanwhile must then both know that it is BUSY.
func wantAfterStartOfInstance(t *testing.T, event string, checks ...model.Check) {
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		service, _, err := h.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			InstanceID: h.TheInstance.ID,
			Name:       "api",
			Port:       80,
			Checks:     checks,
		})
		fixture.NoError(t, err)
		severities := func(request watch.Request) []string {
			return h.EventSeverities(h.Follow(t, fixture.Ctx, nil, request)(), model.KindService)
		}
		fixture.NoError(t, fixture.ErrOf3(h.Fleet.StopInstance(fixture.Ctx, h.TheInstance.ID)))
		h.ReportStatus(t, model.Stopped)
		fixture.Equal(t, "before the pause", []string{"api PENDING IDLE"}, severities(watch.Request{Initial: true}))
		paused := h.Insight.ServerInfo().Cursor
		fixture.NoError(t, fixture.ErrOf3(h.Fleet.StartInstance(fixture.Ctx, h.TheInstance.ID)))
		h.ReportStatus(t, model.Running, fixture.ServiceReport(h.Service(service.ID), model.ServiceRunning, model.HealthUnknown))
		want := []string{event}
		fixture.Equal(t, "a new watcher", want, severities(watch.Request{Initial: true}))
		resumed := severities(watch.Request{Since: &paused})
		isOther := func(event string) bool { return !strings.HasSuffix(event, " BUSY") }
		if len(resumed) == 0 || slices.ContainsFunc(resumed, isOther) {
			t.Errorf("the resumed watcher got %q, want only BUSY", resumed)
		}
	})
}
