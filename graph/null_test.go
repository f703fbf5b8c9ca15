package graph_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// Generated clients send null for what a program leaves unset. At each optional argument and input field of the schema,
// the resolver must then get the same arguments as if the value were absent, including its default.
func TestNull_MeansTheSameAsAbsent(t *testing.T) {
	tier.Require(t, tier.Full)
	recorder := newArgumentRecorder(t) // an API that records the arguments of resolvers instead of running them
	optionals := optionalValuesOf(apischema.Load())
	if len(optionals) < 500 {
		t.Fatalf("found %d optional values in the schema, want several hundred", len(optionals))
	}

	for _, optional := range optionals {
		want := recorder.argumentsOf(t, optional.asLiteral(absent{}))
		// A client can send null in three forms: `f(a: null)`, `f(a: $null)`, or within the JSON object of a variable.
		withNull := map[string]request{
			"a literal":            optional.asLiteral(nil),
			"a variable":           optional.asOwnVariable(),
			"a part of a variable": optional.withinVariable(nil),
		}
		for form, request := range withNull {
			if got := recorder.argumentsOf(t, request); !reflect.DeepEqual(got, want) {
				t.Errorf("with null for %s as %s, the resolver gets %+v, want %+v", optional, form, got, want)
			}
		}
	}
}

// A shortcut is hand-written code that answers a repeated heartbeat, register or registrations without gqlgen. It must
// also treat null like an absent value: the answer is the same, and so is what a heartbeat stores about its node.
func TestNull_MeansTheSameAsAbsentInShortcuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := newAPI(t)
		api.registerNode(t, "a")
		// The requests are derived from the schema. These required input fields need real values instead of made-up
		// ones.
		validValues := map[string]any{"uid": string(api.registry.View().LiveNode("a").UID), "address": "127.0.0.1", "code": "DISK_FULL"}
		// What to select of the answer, for each operation with a shortcut.
		selections := map[string]string{
			"heartbeat":     "epoch peers",
			"register":      "registration { key port priority annotations ttl }",
			"registrations": "entries { key }",
		}
		stateOfNode := func() string {
			synctest.Wait() // the conditions of a heartbeat are committed after its answer
			node := api.registry.View().LiveNode("a")
			state, _ := json.Marshal([]any{api.registry.Heartbeats.NodeUsage(node), node.Conditions})
			return string(state)
		}

		for _, optional := range optionalValuesOf(apischema.Load()) {
			selection, hasShortcut := selections[optional.fields[0].Name]
			// Only the operation's own arguments matter, not those of the fields in its answer.
			if !hasShortcut || len(optional.fields) > 1 {
				continue
			}
			optional.selection, optional.validValues = selection, validValues
			withoutValue, withNull := optional.withinVariable(absent{}), optional.withinVariable(nil)
			// Both requests have the same query, so the second one is a repetition, which takes the shortcut.
			want := api.execute(t, withoutValue.Query, withoutValue.Variables)
			wantState, shortcutsBefore := stateOfNode(), api.Stats().Shortcuts

			got := api.execute(t, withNull.Query, withNull.Variables)

			if fmt.Sprintf("%s", got) != fmt.Sprintf("%s", want) || stateOfNode() != wantState {
				t.Errorf("with null for %s, the answer is %s, want %s; the node has %s, want %s",
					optional, got, want, stateOfNode(), wantState)
			}
			if len(want.Errors) == 0 && api.Stats().Shortcuts == shortcutsBefore {
				t.Errorf("with null for %s, the request took no shortcut", optional)
			}
		}
	})
}

// An input with a default is optional, so generated clients send null for it. The validation would refuse that null if
// the input's type were non-null.
func TestNull_IsAcceptedByEachInputWithADefault(t *testing.T) {
	for _, definition := range apischema.Load().Types {
		for _, field := range definition.Fields {
			if field.DefaultValue != nil && field.Type.NonNull {
				t.Errorf("%s.%s has a default, but refuses null", definition.Name, field.Name)
			}
			for _, argument := range field.Arguments {
				if argument.DefaultValue != nil && argument.Type.NonNull && !definition.BuiltIn {
					t.Errorf("%s.%s(%s) has a default, but refuses null", definition.Name, field.Name, argument.Name)
				}
			}
		}
	}
}

// If a client sends null for a variable that has a default, the resolver gets that default.
func TestNull_GivesAVariableItsDefault(t *testing.T) {
	recorder := newArgumentRecorder(t) // an API that records the arguments of resolvers instead of running them
	const query = `query ($first: Int = 7) { nodes(first: $first) { totalCount } }`

	got := recorder.argumentsOf(t, request{Query: query, Variables: map[string]any{"first": nil}})

	argumentsOfNodes := got[0]
	if first := argumentsOfNodes["first"].(*int); *first != 7 {
		t.Errorf("the resolver gets first = %d, want 7", *first)
	}
}

// Null means "absent" only where the schema accepts null. For a non-null type, and as a value in a Map, it is an error.
func TestNull_IsRefusedWhereItIsNotOptional(t *testing.T) {
	api := newAPI(t)
	const launchWithInput = `mutation ($input: LaunchInstanceInput!) { launchInstance(input: $input) { revision } }`
	for _, test := range []struct {
		name      string
		request   request
		wantError string
	}{
		{
			name:      "a literal for a non-null argument",
			request:   request{Query: `{ node(id: null) { id } }`},
			wantError: "null",
		},
		{
			name:      "a non-null variable",
			request:   request{Query: launchWithInput, Variables: map[string]any{"input": nil}},
			wantError: "cannot be null",
		},
		{
			name:      "a value in a literal Map",
			request:   request{Query: `mutation { launchInstance(input: {type: NANO, env: {A: null}}) { revision } }`},
			wantError: `the value of "A" in a Map must be a string`,
		},
		{
			name: "a value in the Map of a variable",
			request: request{
				Query:     launchWithInput,
				Variables: map[string]any{"input": map[string]any{"type": "NANO", "env": map[string]any{"A": nil}}},
			},
			wantError: `the value of "A" in a Map must be a string`,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := api.execute(t, test.request.Query, test.request.Variables)

			if len(got.Errors) != 1 || !strings.Contains(got.Errors[0].Message, test.wantError) {
				t.Errorf("errors = %+v, want one with %q", got.Errors, test.wantError)
			}
		})
	}
}

type request struct {
	Query     string         `json:"query"`
	Variables map[string]any `json:"variables"`
}

// argumentRecorder is an API that converts the arguments of a request as usual, but runs no resolver.
type argumentRecorder struct {
	api      *api
	recorded []map[string]any
}

func newArgumentRecorder(t *testing.T) *argumentRecorder {
	recorder := &argumentRecorder{}
	replaceResolvers := func(ctx context.Context, next graphql.OperationHandler) graphql.ResponseHandler {
		graphql.GetOperationContext(ctx).ResolverMiddleware = recorder.record
		return next(ctx)
	}
	recorder.api = newAPIWith(t, apiOptions{
		WithoutShortcuts: true,
		Transport:        transport.Options{AroundOperations: []graphql.OperationMiddleware{replaceResolvers}},
	})
	return recorder
}

// record stores the arguments of a root field, and those of the first field at each level below it.
func (r *argumentRecorder) record(ctx context.Context, _ graphql.Resolver) (any, error) {
	field := graphql.GetFieldContext(ctx)
	for {
		r.recorded = append(r.recorded, field.Args)
		children := graphql.CollectFields(graphql.GetOperationContext(ctx), field.Field.Selections, nil)
		if len(children) == 0 || children[0].Name == "__typename" {
			return nil, model.Errorf(model.Invalid, "recorded")
		}
		child, err := field.Child(ctx, children[0])
		if err != nil {
			return nil, errors.Join(errors.New("converting arguments"), err)
		}
		field = child
	}
}

// argumentsOf sends a request, and returns the arguments that its resolvers would get, from the root field down.
func (r *argumentRecorder) argumentsOf(t *testing.T, sent request) []map[string]any {
	t.Helper()
	r.recorded = nil
	body, _ := json.Marshal(sent)
	httpRequest := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", bytes.NewReader(body))
	httpRequest.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(sent.Query, "subscription") {
		httpRequest.Header.Set("Accept", "text/event-stream")
	}
	response := httptest.NewRecorder()
	r.api.ServeHTTP(response, httpRequest)
	if !strings.Contains(response.Body.String(), `"recorded"`) {
		t.Errorf("%s was refused: %s", body, response.Body)
	}
	return r.recorded
}
