package external_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// checkOfJSON returns an HTTP check that expects a value at a path in a JSON answer.
func checkOfJSON(path, value string) model.Check {
	return model.Check{Name: "c", Kind: model.HTTPCheck, JSON: model.Map{path: value}}
}

// storeCheckWithoutValidation gives a service one check, as an older release could have stored it.
func storeCheckWithoutValidation(t *testing.T, server *fixture.Server, id model.ServiceID, check model.Check) {
	t.Helper()
	fixture.Commit(t, server.ControlPlane, func(v state.View, w *state.Writes) error {
		service := v.Service(id).Clone()
		service.Checks = []model.Check{check.WithDefaults()}
		w.Service(service, "made older")
		return nil
	})
}

// A JSON condition only tests whether a field equals a value. One with the $ or the operators of another tool could
// never pass, so the server refuses it, and shows the right spelling. Values that only look similar are accepted.
func TestExternal_RefusesNewJSONConditionsThatCannotPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		db := register(t, server, tcpCheckedDB(hostA))

		for _, refused := range []struct{ path, value, wantAdvice string }{
			{path: "$.status", value: "UP", wantAdvice: "write json.status"},
			{path: "q", value: "<100", wantAdvice: "write json.q=VALUE"},
			{path: "q", value: ">= 0.5", wantAdvice: "write json.q=VALUE"},
			{path: "q<", value: "100", wantAdvice: "write json.q=VALUE"},
			{path: "status", value: "=UP", wantAdvice: "write json.status=VALUE"},
			{path: "status!", value: "DOWN", wantAdvice: "write json.status=VALUE"},
		} {
			check := checkOfJSON(refused.path, refused.value)
			_, _, err := server.RegisterService(fixture.Ctx, dbWithCheck(hostB, check))
			fixture.WantText(t, err, refused.wantAdvice)
			withCheck := model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{check}}
			_, _, err = server.UpdateService(fixture.Ctx, withCheck)
			fixture.WantCode(t, err, model.Invalid)
		}

		for _, accepted := range []struct{ path, value string }{
			{path: "$schema", value: "v1"},
			{path: "title", value: "<none>"},
			{path: "hash", value: "YQ=="},
			{path: "q", value: "-1"},
		} {
			check := checkOfJSON(accepted.path, accepted.value)
			update(t, server, model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{check}}) // must succeed
		}
	})
}

// An older release accepted JSON conditions that are refused today. A service that has one can still be updated and
// registered again, as long as that condition itself stays the same.
func TestExternal_KeepsStoredJSONConditionsThatANewCheckCannotHave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const newPort = 8080
		server, _ := openWithSimulatedHosts(t)
		db := register(t, server, tcpCheckedDB(hostA))
		oldCheck := checkOfJSON("$.q", "<100") // today, both the $ and the < are refused
		storeCheckWithoutValidation(t, server, db.ID, oldCheck)

		// These three requests must succeed, because they keep the condition.
		update(t, server, model.UpdateServiceInput{ID: "db", Port: new(newPort)})

		oldCheck.Name, oldCheck.Path = "renamed", "/other"
		update(t, server, model.UpdateServiceInput{ID: "db", Checks: []model.Check{oldCheck}})

		oldCheck.Name = "renamed-again"
		again := dbWithCheck(hostA, oldCheck)
		again.Port, again.Replace = newPort, true
		register(t, server, again)

		changedCondition := []model.Check{checkOfJSON("$.q", "<200")}
		_, _, err := server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: changedCondition})
		fixture.WantCode(t, err, model.Invalid)
	})
}

// A check without a port uses that of its service. If another check shows that this port speaks HTTP or TLS, a new DNS
// check gets port 53 instead. A DNS check that is already stored without a port stays as it is.
func TestExternal_ANewDNSCheckBesideAWebsiteUsesPort53(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const portOfService = 0 // a check that is stored without a port uses that of its service
		server, _ := openWithSimulatedHosts(t)
		website := model.Check{Name: "c", Kind: model.HTTPCheck}
		websiteOnOtherPort := model.Check{Name: "c", Kind: model.HTTPCheck, Port: 8080}
		tcp := model.Check{Name: "c", Kind: model.TCPCheck}
		tls := model.Check{Name: "c", Kind: model.TCPCheck, TLS: true}

		// Each step replaces the registration of the step before.
		for _, step := range []struct {
			name                string
			otherCheck          model.Check
			givenPort, wantPort int
		}{
			{name: "beside a website", otherCheck: website, wantPort: 53},
			{name: "after the same registration", otherCheck: website, wantPort: 53},
			{name: "beside TLS", otherCheck: tls, wantPort: 53},
			{name: "that was given", otherCheck: website, givenPort: 5353, wantPort: 5353},
			{name: "beside a website on another port", otherCheck: websiteOnOtherPort, wantPort: portOfService},
			{name: "beside TCP", otherCheck: tcp, wantPort: portOfService},
			// The step before has stored the DNS check without a port.
			{name: "of a check that is stored without one", otherCheck: website, wantPort: portOfService},
		} {
			input := dbWithCheck(hostA, model.Check{
				Name:         "dns",
				Kind:         model.DNSCheck,
				Query:        "shop.example",
				Port:         step.givenPort,
				InitialDelay: model.MaxCheckInterval, // outlasts the test, because the simulated hosts have no UDP
			})
			input.Checks, input.Replace = append(input.Checks, step.otherCheck), true

			db := register(t, server, input)

			fixture.Equal(t, "port "+step.name, step.wantPort, db.Checks[0].Port) // the DNS check
		}
	})
}
