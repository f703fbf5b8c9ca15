package subscriptions_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A service that fails its check and recovers causes two events for a subscriber to health without a filter: one for
// the failure, and one for the recovery. No other object causes any.
func TestSeverity_AFailureAndItsRecoveryAreTwoEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		host := startHostWithHealthyService(t) // one node, with one instance and the service web
		var noFilter *model.HealthFilter
		newEvents := host.Follow(t, fixture.Ctx, noFilter, watch.Request{})
		newEvents() // discards any events from before the failure

		// The node reports each result. A minute is enough for the severity to settle.
		host.reportHealth(t, model.HealthBad)
		host.sleepWithHeartbeats(t, time.Minute)
		host.reportHealth(t, model.HealthOK)
		host.sleepWithHeartbeats(t, time.Minute)

		events := newEvents()
		fixture.Equal(t, "events of the service", []serviceEvent{
			{Name: "web", Status: "RUNNING", Severity: model.SeverityCritical},
			{Name: "web", Status: "RUNNING", Severity: model.SeverityOK},
		}, host.serviceEvents(events))
		fixture.Equal(t, "events of all objects", 2, len(events))
	})
}

// Whatever happens to a service, its last event has the severity that the query returns. That holds for a subscriber
// who has followed all along, for a new one, and for one who resumes from an old cursor.
func TestSeverity_SubscribersAgreeWithTheQuery(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const rounds, maxChangesInARound = 6, 5
				random := rand.New(rand.NewPCG(seed, 0))
				host := startHostWithHealthyService(t) // one node, with one instance and the service web
				oldCursor := host.Insight.ServerInfo().Cursor
				// A subscription to health without a filter. Each call returns the events since the previous call, and
				// the first call the present state.
				newLiveEvents := host.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})
				stateAtOldCursor := newLiveEvents()
				liveEvents := slices.Clone(stateAtOldCursor)

				for range rounds {
					for range 1 + random.IntN(maxChangesInARound) {
						// Changes its health, its restarts or a condition. Its status stays RUNNING.
						host.changeServiceAtRandom(t, random)
					}
					// Events may lag, because the severity of a problem takes up to 30 s to fall.
					host.waitUntilSeverityIsSteadyFor(t, 45*time.Second)

					want := serviceEvent{Name: "web", Status: "RUNNING", Severity: host.queriedSeverity()}
					liveEvents = append(liveEvents, newLiveEvents()...)
					fixture.Equal(t, "the live subscriber", want, host.lastServiceEvent(liveEvents))
					presentEvents := host.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})()
					fixture.Equal(t, "a new subscriber", want, host.lastServiceEvent(presentEvents))
					resumedEvents := slices.Concat(stateAtOldCursor, healthEventsSince(t, host.Server, oldCursor))
					fixture.Equal(t, "a resumed subscriber", want, host.lastServiceEvent(resumedEvents))
				}
			})
		})
	}
}

// healthEventsSince returns the events that a subscription to health gets when it resumes from a cursor.
func healthEventsSince(t *testing.T, server *fixture.Server, cursor model.Cursor) []*model.Event {
	newEvents := server.Follow(t, fixture.Ctx, nil, watch.Request{Since: &cursor})
	return newEvents()
}

const heartbeatInterval = 5 * time.Second

// hostWithService is a server with one node, one instance, and the published service web.
type hostWithService struct {
	*fixture.Host
	service    *model.Service
	restarts   int                        // of the service, as the node reports them
	conditions []model.NodeConditionInput // that the node sends with each heartbeat
}

func startHostWithHealthyService(t *testing.T) *hostWithService {
	h := &hostWithService{Host: fixture.NewHost(t, fixture.Setup{})}
	h.service = h.Deploy(t, func(input *model.DeployServiceInput) {
		input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	})
	h.reportHealth(t, model.HealthOK)
	h.sleepWithHeartbeats(t, time.Minute)
	return h
}

func (h *hostWithService) reportHealth(t *testing.T, health model.ServiceHealth) {
	report := fixture.ServiceReport(h.service, model.ServiceRunning, health)
	report.Restarts = h.restarts
	h.ReportStatus(t, model.Running, report)
}

func (h *hostWithService) sleepWithHeartbeats(t *testing.T, span time.Duration) {
	for ; span > 0; span -= heartbeatInterval {
		heartbeat := model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation}
		heartbeat.Conditions = new(append([]model.NodeConditionInput{}, h.conditions...))
		fixture.NoError(t, fixture.ErrOf(h.Heartbeats.Heartbeat(fixture.Ctx, heartbeat)))
		time.Sleep(min(span, heartbeatInterval))
	}
}

// changeServiceAtRandom changes the service's health, restarts it, or sets or clears a condition. Then it pauses.
func (h *hostWithService) changeServiceAtRandom(t *testing.T, random *rand.Rand) {
	switch random.IntN(7) {
	case 0, 1:
		h.reportHealth(t, model.HealthOK)
	case 2:
		h.reportHealth(t, model.HealthBad)
	case 3:
		h.reportHealth(t, model.HealthWarning)
	case 4:
		h.restarts++
		h.reportHealth(t, model.HealthOK)
	case 5:
		h.conditions = []model.NodeConditionInput{{Code: model.OutOfProcesses, Object: string(h.service.ID), Message: "full"}}
	default:
		h.conditions = nil
	}
	pauses := []time.Duration{100 * time.Millisecond, 2 * time.Second, 8 * time.Second, 40 * time.Second}
	h.sleepWithHeartbeats(t, pauses[random.IntN(len(pauses))])
}

func (h *hostWithService) queriedSeverity() model.Severity {
	return h.Insight.ServiceVerdict(fixture.Ctx, h.Service(h.service.ID)).Severity
}

func (h *hostWithService) waitUntilSeverityIsSteadyFor(t *testing.T, span time.Duration) {
	for steady := time.Duration(0); steady < span; {
		before := h.queriedSeverity()
		h.sleepWithHeartbeats(t, heartbeatInterval)
		if h.queriedSeverity() == before {
			steady += heartbeatInterval
		} else {
			steady = 0
		}
	}
}

// serviceEvent is an event of a service, with the severity that the API resolves for it.
type serviceEvent struct {
	Name     string
	Status   string
	Severity model.Severity
}

func (h *hostWithService) serviceEvents(events []*model.Event) (ofServices []serviceEvent) {
	for _, event := range events {
		if event.Kind == model.KindService {
			severity := *h.Insight.EventSeverity(fixture.Ctx, event)
			ofServices = append(ofServices, serviceEvent{Name: *event.SubjectName(), Status: event.Status, Severity: severity})
		}
	}
	return ofServices
}

func (h *hostWithService) lastServiceEvent(events []*model.Event) serviceEvent {
	ofServices := h.serviceEvents(events)
	return ofServices[len(ofServices)-1]
}
