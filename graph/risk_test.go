package graph_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/model"
)

// mutationsWithConsent has a request for each mutation whose input has acknowledge. CONSENT stands for that field.
func mutationsWithConsent() map[string]string {
	const (
		project = `{name: "shop", apps: [{app: {name: "web", command: ["serve"]}}], CONSENT}`
		compose = `{name: "shop", file: "services: {web: {image: minimal, command: serve}}", CONSENT}`
	)
	return map[string]string{
		"deployApp":       `{name: "web", command: ["serve"], CONSENT}`,
		"scaleApp":        `{id: "web", replicas: 2, CONSENT}`,
		"rollbackApp":     `{id: "web", CONSENT}`,
		"removeApp":       `{id: "web", CONSENT}`,
		"applyProject":    project,
		"applyCompose":    compose,
		"rehearseProject": `{update: ` + project + `}`,
		"rehearseCompose": `{update: ` + compose + `}`,
		"rollbackProject": `{name: "shop", CONSENT}`,
		"removeProject":   `{name: "shop", CONSENT}`,
		"removeNode":      `{id: "n1", CONSENT}`,
		"forgetNode":      `{id: "n1", CONSENT}`,
		"setMaintenance":  `{selector: {team: "shop"}, CONSENT}`,
		"removeServices":  `{selector: {team: "shop"}, CONSENT}`,
		"launchInstance":  `{name: "dev", type: NANO, CONSENT}`,
		"updateInstance":  `{id: "dev", CONSENT}`,
		"cancelOperation": `{id: "rollout/web", CONSENT}`,
		"revokeAccessKey": `{id: "k-9", CONSENT}`,

		"addAlertTarget":        `{name: "hook", url: "https://hook.example", CONSENT}`,
		"removeAlertTarget":     `{name: "hook", CONSENT}`,
		"applyProjectVariables": `{project: "shop", CONSENT}`,
		"terminateInstances":    `{selector: {pool: "ci"}, CONSENT}`,
	}
}

// The other tests of this file cover exactly the mutations whose input has the field acknowledge.
func TestRisks_EveryInputWithConsentHasARequest(t *testing.T) {
	schema := graph.NewSchema(nil).Schema()
	for _, mutation := range schema.Mutation.Fields {
		_, hasRequest := mutationsWithConsent()[mutation.Name]
		if got := takesAcknowledge(schema, mutation); got != hasRequest {
			t.Errorf("%s takes acknowledge: %t, want %t", mutation.Name, got, hasRequest)
		}
	}
}

// takesAcknowledge reports whether the input of a mutation has that field, or the update in that input does.
func takesAcknowledge(schema *ast.Schema, mutation *ast.FieldDefinition) bool {
	argument := mutation.Arguments.ForName("input")
	if argument == nil {
		return false
	}
	input := schema.Types[argument.Type.Name()]
	if update := input.Fields.ForName("update"); update != nil {
		input = schema.Types[update.Type.Name()]
	}
	return input.Fields.ForName(model.AcknowledgeField) != nil
}

// A misspelt code would accept nothing, and nobody would notice before the risk occurs.
func TestRisks_AnUnknownCodeIsInvalid(t *testing.T) {
	api := newAPI(t)
	registerNodeForProjects(t, api)
	api.mustMutate(t, `deployApp(input: {name: "web", command: ["serve"]})`)
	api.mustMutate(t, `applyProject(input: {name: "shop", apps: [{app: {name: "web", command: ["serve"]}}]})`)
	for name, input := range mutationsWithConsent() {
		t.Run(name, func(t *testing.T) {
			input := strings.Replace(input, "CONSENT", `acknowledge: ["VOLUME_SHAERD"]`, 1)

			got := api.execute(t, "mutation { "+name+"(input: "+input+") { __typename } }", nil)

			wantContains(t, wantErrorCode(t, got, model.Invalid).Message, `"VOLUME_SHAERD" is not the code of a risk`)
		})
	}
}

// One error lists all risks of a request. The consent to a part of them is refused with the rest.
func TestRisks_OneErrorListsThemAll(t *testing.T) {
	api := newAPI(t)
	registerNodeForProjects(t, api)
	const file = `
services:
  db: {image: minimal, command: serve, scale: 2, volumes: ["rows:/rows", "logs:/logs"]}
volumes: {rows: {}, logs: {}}`
	apply := func(acknowledge ...any) answer {
		return api.execute(t, `mutation($file: String!, $acknowledge: [String!]) {
			applyCompose(input: {name: "shop", file: $file, acknowledge: $acknowledge}) { revision }
		}`, map[string]any{"file": file, "acknowledge": acknowledge})
	}
	risksIn := func(got answer) (names []string) {
		refusal := wantErrorCode(t, got, model.Conflict)
		wantEqual(t, "the field", any("acknowledge"), refusal.Extensions["field"])
		for _, risk := range refusal.Extensions["risks"].([]any) {
			names = append(names, risk.(map[string]any)["risk"].(string))
		}
		return slices.Sorted(slices.Values(names))
	}

	wantEqual(t, "the risks", []string{"VOLUME_SHARED:shop.logs", "VOLUME_SHARED:shop.rows"}, risksIn(apply()))
	wantEqual(t, "the remaining risks", []string{"VOLUME_SHARED:shop.logs"}, risksIn(apply("VOLUME_SHARED:shop.rows")))
	wantEqual(t, "the errors with the bare code", 0, len(apply("VOLUME_SHARED").Errors))
}

// The extensions of a request accept the risks of every mutation, whether or not its input has the field acknowledge.
func TestRisks_ConsentInTheExtensions(t *testing.T) {
	api := newAPI(t)
	registerNodeForProjects(t, api)
	const rows = `volumes: [{name: "rows", path: "/rows"}]`
	api.mustMutate(t, `launchInstance(input: {type: NANO, `+rows+`})`)
	send := func(mutation, acknowledge string) (got answer) {
		body := fmt.Sprintf(`{"query": %q, "extensions": {"acknowledge": %s}}`,
			"mutation { "+mutation+" { __typename } }", acknowledge)
		noError(t, json.Unmarshal(api.post(t, body).Body.Bytes(), &got))
		return got
	}

	const deployment = `deployService(input: {name: "db", type: NANO, command: ["serve"], ` + rows + `})`
	wantErrorCode(t, send(deployment, `null`), model.Conflict)
	wantErrorCode(t, send(deployment, `["VOLUME_SHARED:other"]`), model.Conflict)
	for _, invalid := range []string{`"VOLUME_SHARED"`, `["VOLUME_SHARED", 1]`, `["VOLUME_SHAERD"]`} {
		wantErrorCode(t, send(deployment, invalid), model.Invalid)
	}
	wantEqual(t, "the errors with the consent", 0, len(send(deployment, `["VOLUME_SHARED:rows"]`).Errors))

	// The area of this mutation finds the risk itself.
	const removal = `removeNode(input: {id: "n1"})`
	wantErrorCode(t, send(removal, `[]`), model.Conflict)
	wantEqual(t, "the errors of the removal", 0, len(send(removal, `["NODE_IN_USE:n1"]`).Errors))
}

// registerNodeForProjects registers the node n1, whose agent has all features.
func registerNodeForProjects(t *testing.T, api *api) {
	t.Helper()
	api.mustExecuteWith(t, `mutation($features: [String!]) {
		registerNode(input: {
			id: "n1", hostname: "h", addr: "192.0.2.7", port: 8080, cpuCount: 8, memoryMb: 16384, incarnation: 1,
			images: ["minimal"], features: $features
		}) { node { uid } }
	}`, map[string]any{"features": model.Features()})
}
