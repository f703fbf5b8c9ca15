package graph_test

import (
	"encoding/json"
	"fmt"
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

// A payload says whether its request has created the object, and how an existing one differs. A repetition with the
// same requestId gets the first answer, although the object exists by then.
func TestIfMissing_TellsWhatItHasFound(t *testing.T) {
	for _, test := range []struct{ mutation, input, other, wantDifference string }{
		{
			mutation:       "launchInstance",
			input:          `type: NANO`,
			other:          `command: ["sleep", "9"]`,
			wantDifference: `{"field": "command", "from": "", "to": "sleep 9"}`,
		},
		{
			mutation:       "deployService",
			input:          `type: NANO, command: ["serve"]`,
			other:          `env: {TOKEN: "hunter2"}`,
			wantDifference: `{"field": "env.TOKEN", "from": "", "to": "(a value)"}`,
		},
		{
			mutation:       "registerService",
			input:          `address: "127.0.0.1", port: 80`,
			other:          `labels: {team: "shop"}`,
			wantDifference: `{"field": "labels.team", "from": "", "to": "shop"}`,
		},
	} {
		t.Run(test.mutation, func(t *testing.T) {
			api := newAPI(t)
			api.registerNode(t, "n1")
			send := func(requestID, more string) string {
				return api.mustExecute(t, fmt.Sprintf(
					`mutation { payload: %s(input: {name: "web", ifMissing: true, requestId: %q, %s, %s}) {
						created differences { field from to } } }`, test.mutation, requestID, test.input, more))
			}
			const created = `{"payload": {"created": true, "differences": []}}`
			differs := `{"payload": {"created": false, "differences": [` + test.wantDifference + `]}}`

			wantJSON(t, "the first request", created, send("a", ""))
			wantJSON(t, "its repetition", created, send("a", ""))
			wantJSON(t, "the same settings", `{"payload": {"created": false, "differences": []}}`, send("b", ""))
			wantJSON(t, "other settings", differs, send("c", test.other))
			wantJSON(t, "their repetition", differs, send("c", test.other))
		})
	}
}
