package external_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func TestExternal_ACheckIsConfirmedOnlyByItsLastRunWithItsPresentSettings(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		tcp := model.Check{Name: "tcp", Kind: model.TCPCheck, FailAfter: 3}
		ttl := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}
		in := healthtest.Database(1)
		in.Checks = []model.Check{tcp, ttl}
		s.AddServices(in)
		s.RenewAs(fixture.Ctx, "svc-1", "")
		wantHealthyWithUnconfirmed := func(when string, want ...string) {
			t.Helper()
			service := s.Service("svc-1")
			fixture.Equal(t, "the health "+when, model.HealthOK, service.Health)
			fixture.Equal(t, "the unconfirmed checks "+when, append([]string{}, want...), s.UnconfirmedChecks(service))
		}
		time.Sleep(time.Minute)
		wantHealthyWithUnconfirmed("after passed runs")

		s.Outside.Set(outside.Refuses, healthtest.HostAt(1))
		time.Sleep(11 * time.Second)
		wantHealthyWithUnconfirmed("after a failed run", "tcp")
		s.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		time.Sleep(11 * time.Second)
		wantHealthyWithUnconfirmed("after the next pass")

		tcp.InitialDelay = 10 * time.Minute // keeps the edited check from running
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", Checks: []model.Check{tcp, ttl}}, "")
		wantHealthyWithUnconfirmed("after an edit", "tcp")
		s.RenewAs(fixture.Ctx, "svc-1", "")
		wantHealthyWithUnconfirmed("after a report to another check", "tcp")
		time.Sleep(10 * time.Minute)
		wantHealthyWithUnconfirmed("after the edited check has run")
	})
}
