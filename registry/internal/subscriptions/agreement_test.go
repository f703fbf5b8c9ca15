package subscriptions_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

// publishedHost has one published service, and a node that keeps sending heartbeats.
type publishedHost struct {
	*fixture.Host
	t          *testing.T
	service    *model.Service
	restarts   int
	conditions []model.NodeConditionInput
}

func newPublishedHost(t *testing.T) *publishedHost {
	h := &publishedHost{Host: fixture.NewHost(t, fixture.Setup{}), t: t}
	h.service = h.Deploy(t, func(in *model.DeployServiceInput) {
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	})
	h.report(model.HealthOK)
	h.runFor(time.Minute)
	return h
}

func (h *publishedHost) report(health model.ServiceHealth) {
	report := fixture.ServiceReport(h.service, model.ServiceRunning, health)
	report.Restarts = h.restarts
	h.ReportStatus(h.t, model.Running, report)
}

func (h *publishedHost) runFor(span time.Duration) {
	for ; span > 0; span -= 5 * time.Second {
		beat := model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation}
		beat.Conditions = new(append([]model.NodeConditionInput{}, h.conditions...))
		fixture.NoError(h.t, fixture.ErrOf(h.Heartbeat(fixture.Ctx, beat)))
		time.Sleep(min(span, 5*time.Second))
	}
}

func (h *publishedHost) queried() model.Severity {
	return h.ServiceVerdict(fixture.Ctx, h.Service(h.service.ID)).Severity
}

func TestSeverity_AnOrdinaryFailureIsTwoPlainEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newPublishedHost(t)
		changes := h.Follow(t, fixture.Ctx, nil, watch.Request{})
		changes()
		for _, health := range []model.ServiceHealth{model.HealthBad, model.HealthOK} {
			h.report(health)
			h.runFor(time.Minute)
		}
		events := changes()
		fixture.Equal(t, "of the service", []string{"web RUNNING CRITICAL", "web RUNNING OK"},
			h.EventSeverities(events, model.KindService))
		fixture.Equal(t, "of all objects", 2, len(events))
	})
}

// Events may lag while a problem is damped, so the views are compared once the query has stayed the same for 45 s.
func TestSeverity_PlainWatchersAgreeWithTheQuery(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, random := newPublishedHost(t), rand.New(rand.NewPCG(seed, 0))
				began := h.ServerInfo().Cursor
				live := h.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})
				var events []*model.Event
				for range 6 {
					for range 1 + random.IntN(5) {
						h.playStep(random)
					}
					h.settle()
					events = append(events, live()...)
					h.wantLast("live", events)
					h.wantLast("new", h.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})())
					h.wantLast("resumed", slices.Concat(events[:3], h.Follow(t, fixture.Ctx, nil, watch.Request{Since: &began})()))
				}
			})
		})
	}
}

func (h *publishedHost) playStep(random *rand.Rand) {
	switch random.IntN(7) {
	case 0, 1:
		h.report(model.HealthOK)
	case 2:
		h.report(model.HealthBad)
	case 3:
		h.report(model.HealthWarning)
	case 4:
		h.restarts++
		h.report(model.HealthOK)
	case 5:
		h.conditions = []model.NodeConditionInput{{Code: model.OutOfProcesses, Object: string(h.service.ID), Message: "full"}}
	default:
		h.conditions = nil
	}
	h.runFor([]time.Duration{100 * time.Millisecond, 2 * time.Second, 8 * time.Second, 40 * time.Second}[random.IntN(4)])
}

func (h *publishedHost) settle() {
	for steady := 0; steady < 9; steady++ {
		before := h.queried()
		if h.runFor(5 * time.Second); h.queried() != before {
			steady = -1
		}
	}
}

func (h *publishedHost) wantLast(watcher string, events []*model.Event) {
	h.t.Helper()
	all := h.EventSeverities(events, model.KindService)
	fixture.Equal(h.t, "the last event of the "+watcher+" watcher", "web RUNNING "+string(h.queried()), all[len(all)-1])
}
