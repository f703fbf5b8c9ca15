package graph_test

import (
	"encoding/json"
	"testing"
)

// A launch with a name in use succeeds, but warns that the name no longer selects one instance.
func TestLaunchInstance_WarnsOfASharedName(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "n1")
	const launch = `mutation { launchInstance(input: {name: "box", type: NANO, image: "minimal"}) { warnings { code } } }`

	first, second := api.mustExecute(t, launch), api.mustExecute(t, launch)

	wantJSON(t, "the first launch", `{"launchInstance": {"warnings": []}}`, first)
	wantJSON(t, "the second launch", `{"launchInstance": {"warnings": [{"code": "INSTANCE_NAME_SHARED"}]}}`, second)
}

// The revision of a report includes the change of the service's health.
func TestReportCheck_ReturnsItsRevision(t *testing.T) {
	api := newAPI(t)
	api.mustMutate(t, `registerService(input: {
		name: "db", address: "127.0.0.1", port: 5432, checks: [{name: "up", kind: TTL, interval: "1m"}]
	})`)

	got := api.mustExecute(t,
		`mutation { reportCheck(input: {serviceId: "db", check: "up", status: OK}) { revision service { revision } } }`)

	var data struct {
		ReportCheck struct {
			Revision int64
			Service  struct{ Revision int64 }
		}
	}
	noError(t, json.Unmarshal([]byte(got), &data))
	if report := data.ReportCheck; report.Revision < report.Service.Revision {
		t.Errorf("revision = %d, want at least that of the service, %d", report.Revision, report.Service.Revision)
	}
}
