package graph_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
)

// The parser drops a member of a literal whose variable has no value. In a selector, the request would then match more
// objects than its author meant.
func TestMissingValue_InsideAScalarIsRefused(t *testing.T) {
	api := newAPI(t)
	api.mustMutate(t, `registerService(input: {name: "shop", address: "127.0.0.2", labels: {app: "shop", env: "prod"}})`)
	const selector = `{app: "shop", env: $env}`
	for _, test := range []struct{ name, query, wantField string }{
		{
			name: "a mutation",
			query: `mutation ($env: String) {
				removeServices(input: {selector: ` + selector + `, acknowledge: ["FEED_NAME_EMPTIED"]}) { revision } }`,
			wantField: "selector.env",
		},
		{
			name: "a filter in a fragment",
			query: `query ($env: String) { ...list }
				fragment list on Query { services(filter: {labels: ` + selector + `}) { totalCount } }`,
			wantField: "filter.labels.env",
		},
		{
			name:      "JSON",
			query:     `query ($env: String) { planMutation(name: "removeServices", input: {selector: ` + selector + `}) }`,
			wantField: "selector.env",
		},
	} {
		for form, variables := range map[string]map[string]any{"absent": nil, "null": {"env": nil}} {
			t.Run(test.name+", "+form, func(t *testing.T) {
				refusal := wantErrorCode(t, api.execute(t, test.query, variables), model.Invalid)

				wantContains(t, refusal.Message, "$env has no value")
				wantEqual[any](t, "the field", test.wantField, refusal.Extensions["field"])
			})
		}
	}
	wantContains(t, api.mustExecute(t, `{ service(id: "shop") { status } }`), "RUNNING")
}

// A variable inside a Map is fine if it has a value or a default, or if its field is left out of the operation.
func TestMissingValue_LeavesCompleteRequestsAlone(t *testing.T) {
	api := newAPI(t)
	api.mustMutate(t, `registerService(input: {name: "shop", address: "127.0.0.2", labels: {env: "prod"}})`)
	const query = `query ($given: String, $usual: String = "prod", $unset: String, $after: String) {
		given: services(filter: {labels: {env: $given}}, after: $after) { totalCount }
		usual: services(filter: {labels: {env: $usual}}) { totalCount }
		unset: services(filter: {labels: {env: $unset}}) @include(if: false) { totalCount }
	}`

	got := api.mustExecuteWith(t, query, map[string]any{"given": "test"})

	wantJSON(t, "the answer", `{"given": {"totalCount": 0}, "usual": {"totalCount": 1}}`, got)
}

// Without each of these fields, a mutation does more or checks less. An empty value must not count as its absence.
func TestMissingValue_AnEmptyOneDoesNotMeanEverything(t *testing.T) {
	api := newAPI(t)
	for wantField, mutation := range map[string]string{
		"ifVersion":          `updateService(input: {id: "shop", ifVersion: ""})`,
		"hosts[0].ifVersion": `deployApp(input: {name: "web", hosts: [{host: "a.internal", ifVersion: ""}]})`,
		"apps":               `stopProject(input: {name: "shop", apps: []})`,
		"subject":            `silenceAlerts(input: {subject: "", duration: "1h"})`,
		"as":                 `restoreVolume(input: {name: "rows", as: ""})`,
		"backup":             `restoreVolume(input: {name: "rows", backup: ""})`,
		"scope":              `createAccessKey(input: {name: "ci", role: OPERATOR, scope: {nodes: null}})`,
	} {
		t.Run(wantField, func(t *testing.T) {
			refusal := wantErrorCode(t, api.execute(t, "mutation { "+mutation+" { __typename } }", nil), model.Invalid)

			wantContains(t, refusal.Message, "it is empty")
			wantEqual[any](t, "the field", wantField, refusal.Extensions["field"])
		})
	}
}

func TestMissingValue_NoVersionCheckTakesAnEmptyVersion(t *testing.T) {
	for name, definition := range apischema.Load().Types {
		field := definition.Fields.ForName("ifVersion")
		if field != nil && strings.HasSuffix(name, "Input") && field.Directives.ForName("nonEmpty") == nil {
			t.Errorf("%s.ifVersion lacks @nonEmpty", name)
		}
	}
}
