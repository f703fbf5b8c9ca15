package problems_test

import (
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// answerFromNode lets the agent of n2 connect to one address, and to no other.
func answerFromNode(s *healthtest.VisitedShop, t *testing.T, open string) {
	n := s.Machines[1]
	var answering sync.WaitGroup
	answering.Go(func() {
		_ = s.AgentRequests(t.Context(), n.UID, n.Incarnation, func(r *model.AgentRequest) error {
			answer := model.AgentAnswerInput{UID: n.UID, Incarnation: n.Incarnation, ID: r.ID}
			answer.Message = model.ProbeNoAnswer
			if r.Probe != nil && r.Probe.Machine == "" && r.Probe.Target == open {
				answer.Message = model.ProbeConnected
			}
			_, err := s.AnswerAgentRequest(fixture.Ctx, answer)
			return err
		})
	})
	t.Cleanup(answering.Wait)
	synctest.Wait()
}

// serveVisitors lets the ingress of n2 report successful requests for a while.
func serveVisitors(s *healthtest.VisitedShop) {
	latencies := make([]int64, len(model.LatencyBounds())+1)
	s.IngressReport.Requests = []model.RequestCountInput{
		{App: "app-1", Statuses: []int64{0, 1, 0, 0, 0}, Latencies: latencies},
	}
	s.RunFor(20 * time.Second)
	s.IngressReport.Requests = nil
}

func wantStillServing(s *healthtest.VisitedShop, err error, sign string) {
	s.T.Helper()
	fixture.WantCode(s.T, err, model.Conflict)
	refusal, _ := errors.AsType[*model.Error](err)
	s.Has(refusal.Field, model.EvenIfServingField)
	s.Has(err, sign, "restart muster-agent", "switch that machine off", model.WarnAppStillServes)
}

func TestRecover_EachWayNeedsAConfirmationWhileTheAppServes(t *testing.T) {
	t.Parallel()
	for name, send := range map[string]func(s *healthtest.VisitedShop, confirmed bool) error{
		"project": (*healthtest.VisitedShop).RecoverProject,
		"app": func(s *healthtest.VisitedShop, confirmed bool) error {
			return fixture.ErrOf(s.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "shop/web", EvenIfServing: confirmed}))
		},
		"without data": func(s *healthtest.VisitedShop, confirmed bool) error {
			in := model.RecoverAppInput{ID: "shop/web", Empty: true, EvenIfServing: confirmed}
			return fixture.ErrOf(s.RecoverApp(fixture.Ctx, in))
		},
		"restore": func(s *healthtest.VisitedShop, confirmed bool) error {
			in := model.RestoreVolumeInput{Name: "data", StopApps: true, EvenIfServing: confirmed}
			_, _, err := s.RestoreVolume(fixture.Ctx, in)
			return err
		},
		"stop and import": func(s *healthtest.VisitedShop, confirmed bool) error {
			s.Must(s.StopApp(fixture.Ctx, "shop/web"))
			s.RunFor(10 * time.Second)
			s.CommitChange(func(v state.View, w *state.Writes) {
				n := v.LiveNode("n2").Clone()
				n.Features = append([]string{model.FeatureVolumeFiles}, n.Features...)
				w.Node(n, "")
			})
			in := model.ImportVolumeInput{Name: "data", NodeID: new("n2"), EvenIfServing: confirmed}
			_, _, err := s.ImportVolume(fixture.Ctx, in)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
				s.SilenceNodes(true, 1)
				s.RunFor(40 * time.Second)
				serveVisitors(s)
				wantStillServing(s, send(s, false), "shop/web has answered a visitor")
				s.RunFor(20 * time.Second)
				s.Has(s.AllVolumes(), "!n2 data", "!n3 data")
				fixture.NoError(t, send(s, true))
			})
		})
	}
}

func TestRecover_AsksOtherNodesAboutAnAppWithoutVisitors(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		replica := s.ReplicasOf(s.View().AppAt("shop/web"))[0]
		answerFromNode(s, t, net.JoinHostPort(s.View().AnyInstance(replica.InstanceID).Addr, "80"))
		s.SilenceNodes(true, 1)
		s.RunFor(40 * time.Second)
		wantStillServing(s, s.RecoverProject(false), "shop/web accepts connections from n2")
		s.Must(s.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "data", As: "beside"}))
	})
}

func TestRecover_AsksTheIngressOfAPrunedNode(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		s.CommitChange(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n1").Clone()
			n.Addr, n.Features = "192.0.2.77", append(model.Features(), model.IngressFeature(80, 443))
			w.Node(n, "")
		})
		answerFromNode(s, t, "192.0.2.77:443")
		s.SilenceNodes(true, 1)
		s.RunFor(6 * time.Minute)
		wantStillServing(s, s.RecoverProject(false), "its ingress accepts connections from n2")
	})
}

func TestRecover_NeedsNoConfirmationOnceTheMachineIsOff(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		answerFromNode(s, t, "")
		s.SilenceNodes(true, 1)
		s.RunFor(40 * time.Second)
		serveVisitors(s)
		wantStillServing(s, s.RecoverProject(false), "has answered a visitor")
		s.RunFor(10 * time.Second)
		fixture.NoError(t, s.RecoverProject(false))
	})
}
