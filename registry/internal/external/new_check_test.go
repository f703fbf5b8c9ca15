package external_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// storeChecks gives the first service some checks without validation, as an older release could have stored them.
func storeChecks(s *healthtest.ExternalSite, checks ...model.Check) {
	fixture.Commit(s.T, s.Registry, func(v state.View, w *state.Writes) error {
		service := v.Service("svc-1").Clone()
		service.Checks = nil
		for _, check := range checks {
			service.Checks = append(service.Checks, check.WithDefaults())
		}
		w.Service(service, "made older")
		return nil
	})
}

func expectingJSON(path, value string) model.Check {
	return model.Check{Name: "c", Kind: model.HTTPCheck, JSON: model.Map{path: value}}
}

func TestExternal_RefusesNewJSONConditionsThatCannotPass(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		for _, c := range []struct{ path, value, spelling string }{
			{"$.status", "UP", "write json.status"},
			{"q", "<100", "write json.q=VALUE"},
			{"q", ">= 0.5", "write json.q=VALUE"},
			{"q<", "100", "write json.q=VALUE"},
			{"status", "=UP", "write json.status=VALUE"},
			{"status!", "DOWN", "write json.status=VALUE"},
		} {
			check := expectingJSON(c.path, c.value)
			fixture.WantText(t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, healthtest.WithChecks(healthtest.Database(2), check))), c.spelling)
			s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", Checks: []model.Check{check}}, model.Invalid)
		}
		for path, value := range map[string]string{"$schema": "v1", "title": "<none>", "hash": "YQ==", "q": "-1"} {
			s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", Checks: []model.Check{expectingJSON(path, value)}}, "")
		}
	})
}

func TestExternal_KeepsStoredJSONConditionsThatANewCheckCannotHave(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		stored := expectingJSON("$.q", "<100")
		s.AddServices(healthtest.Database(1))
		storeChecks(s, stored)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Port: new(8080)}, "")

		stored.Name, stored.Path = "renamed", "/other"
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: []model.Check{stored}}, "")
		again := healthtest.WithChecks(healthtest.Database(1), stored)
		again.Port, again.Replace = 8080, true
		s.AddServices(again)

		changed := []model.Check{expectingJSON("$.q", "<200")}
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: changed}, model.Invalid)
	})
}

func TestExternal_ANewDNSCheckBesideAWebsiteUsesPort53(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		// The delay outlasts the test, because the simulated hosts have no UDP.
		dns := model.Check{Name: "dns", Kind: model.DNSCheck, Query: "shop.example", InitialDelay: model.MaxCheckInterval}
		ownPort := dns
		ownPort.Port = 5353
		web, tcp := model.Check{Name: "c", Kind: model.HTTPCheck}, model.Check{Name: "c", Kind: model.TCPCheck}
		secure, webElsewhere := tcp, web
		secure.TLS, webElsewhere.Port = true, 8080
		register := func(checks ...model.Check) (dnsPort int) {
			in := healthtest.Database(1)
			in.Checks, in.Replace = checks, true
			return s.RegisterAs(fixture.Ctx, in, "").Checks[0].Port
		}
		fixture.Equal(t, "the port beside a website", 53, register(dns, web))
		fixture.Equal(t, "the port after the same registration", 53, register(dns, web))
		fixture.Equal(t, "the port beside TLS", 53, register(dns, secure))
		fixture.Equal(t, "a port that was given", 5353, register(ownPort, web))
		fixture.Equal(t, "the port beside a website on another port", 0, register(dns, webElsewhere))
		fixture.Equal(t, "the port beside TCP", 0, register(dns, tcp))
		fixture.Equal(t, "the port of a stored check", 0, register(dns, web))
	})
}
