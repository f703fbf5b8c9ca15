package graph_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
)

// A request may exceed the usual size limit only if its input can hold much data, such as lists, maps or bytes. The
// server derives those operations from the schema. None of them is open to a key that may only read.
func TestLargeRequest_IsAllowedByTheInputTypeAndTheRole(t *testing.T) {
	api := newAPIWith(t, apiOptions{
		WithoutShortcuts: true,
		Transport:        transport.Options{Limits: transport.Limits{Body: 1}}, // every request counts as large
	})
	api.caller = model.Principal{Name: "reader", Role: model.Viewer}
	schema := apischema.Load()

	// The reader sends each operation of the schema. One that may not be large gets the status 429 for its size. Any
	// other must be forbidden to the reader.
	var mayBeLarge []string
	for _, root := range []*ast.Definition{schema.Query, schema.Mutation, schema.Subscription} {
		for _, field := range root.Fields {
			response := api.postQuery(t, minimalOperation(schema, root, field), "{}")
			if isRefusedForItsSize := response.Code == http.StatusTooManyRequests; isRefusedForItsSize {
				continue
			}
			mayBeLarge = append(mayBeLarge, field.Name)
			if !strings.Contains(response.Body.String(), "FORBIDDEN") {
				t.Errorf("a VIEWER may send a large %s: %.200s", field.Name, response.Body)
			}
		}
	}

	// These operations take much data, so the server must not have refused them for their size.
	for _, name := range []string{
		"registerNode", "reportInstances", "answerAgentRequest", "reportIngress", "reportPaths", "setSecret",
		"launchInstance", "deployService", "deployApp", "planApp", "applyProject", "planProject", "fillConflicts",
		"applyCompose", "planCompose", "rehearseProject", "rehearseCompose", "setProjectVariables", "launchOneOff",
		"createJob", "registerService",
	} {
		if !slices.Contains(mayBeLarge, name) {
			t.Errorf("%s may not be large, only %v", name, mayBeLarge)
		}
	}
}

// Decoding a large request takes far more memory than its text. So the server refuses a request that it will not
// execute before it decodes the variables, which shows in the number of allocations.
func TestLargeRequest_IsRefusedBeforeItIsDecoded(t *testing.T) {
	const mostAllocations = 20_000 // decoding any of these requests needs more
	const planProject = `query($input: ApplyProjectInput!) { planProject(input: $input) { __typename } }`
	api := newAPIWith(t, apiOptions{WithoutShortcuts: true})
	for _, test := range []struct {
		name      string
		role      model.Role
		query     string
		variables string
		wantError string
	}{
		{
			name:      "a role that is too low",
			role:      model.Viewer,
			query:     planProject,
			variables: variablesWithApps(50_000),
			wantError: "FORBIDDEN",
		},
		{
			name:      "an operation that takes no large input",
			role:      model.Admin,
			query:     "{ __typename }",
			variables: variablesWithApps(50_000),
			wantError: "at most 65536", // bytes, the usual limit
		},
		{
			name:      "an unknown field",
			role:      model.Admin,
			query:     "{ newer }",
			variables: variablesWithApps(50_000),
			wantError: "Cannot query field",
		},
		{
			name:      "too many values",
			role:      model.Admin,
			query:     planProject,
			variables: `{"input":` + jsonListOf(500_000, "{}") + `}`,
			wantError: "too many JSON values",
		},
		{
			name:      "fewer values, each of which becomes a large struct",
			role:      model.Admin,
			query:     planProject,
			variables: `{"input":{"apps":` + jsonListOf(120_000, `{"app":{}}`) + `}}`,
			wantError: "too many JSON values",
		},
		{
			name: "a variable that the query uses in many places",
			role: model.Admin,
			query: `query($app: ProjectAppInput!) {
				planProject(input: {name: "shop", apps: ` + jsonListOf(400, "$app") + `}) { __typename }
			}`,
			variables: `{"app":{"app":{"name":"a","runtime":{"ports":` + jsonListOf(20_000, "{}") + `}}}}`,
			wantError: "too many JSON values",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			api.caller = model.Principal{Name: "caller", Role: test.role}
			var before, after runtime.MemStats

			runtime.ReadMemStats(&before)
			response := api.postQuery(t, test.query, test.variables)
			runtime.ReadMemStats(&after)

			wantContains(t, response.Body.String(), test.wantError)
			if allocations := after.Mallocs - before.Mallocs; allocations > mostAllocations {
				t.Errorf("the refusal took %d allocations, want at most %d", allocations, mostAllocations)
			}
		})
	}
}

// The server refuses a forbidden request earlier if it is large. The caller gets the same answer as for a small one,
// and the audit log records both, even if a fragment and an alias hide the mutation.
func TestLargeRequest_IsForbiddenLikeASmallOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const apply = `mutation($input: ApplyProjectInput!) {
			... { alias: applyProject(input: $input) { __typename } }
		}`
		api := newAPIWith(t, apiOptions{WithoutShortcuts: true})
		api.caller = model.Principal{Name: "reader", Role: model.Viewer} // may not apply a project

		small := api.postQuery(t, apply, variablesWithApps(1))
		large := api.postQuery(t, apply, variablesWithApps(5000)) // above the usual limit of 64 KiB

		wantEqual(t, "the status for the large request", small.Code, large.Code)
		wantEqual(t, "the body for the large request", small.Body.String(), large.Body.String())

		time.Sleep(time.Minute)    // the server writes refusals in batches
		api.caller = model.Local() // an administrator, who may read the audit log
		audit := api.mustExecute(t, `{ auditLog(filter: {refused: true}) { nodes { action } } }`)
		wantEqual(t, "refusals of applyProject in the audit log", 2, strings.Count(audit, "applyProject"))
	})
}

// Large requests in progress share a budget of memory. A request that does not fit waits, and gets the status 503 if no
// memory becomes free in time. Small requests and those of agents do not wait for it.
func TestLargeRequest_WaitsForMemoryWhileOthersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Every operation that has got its memory stays in progress until the test closes mayFinish.
		var started atomic.Int64
		mayFinish := make(chan struct{})
		holdOperation := func(context.Context, graphql.OperationHandler) graphql.ResponseHandler {
			started.Add(1)
			<-mayFinish
			return graphql.OneShot(&graphql.Response{Data: json.RawMessage("{}")})
		}
		api := newAPIWith(t, apiOptions{
			WithoutShortcuts: true,
			Transport:        transport.Options{AroundOperations: []graphql.OperationMiddleware{holdOperation}},
		})
		// sendInBackground pads a request with JSON objects, and returns the channel that gets its HTTP status.
		sendInBackground := func(role model.Role, query string, objects int) <-chan int {
			api.caller = model.Principal{Name: "caller", Role: role}
			status := make(chan int, 1)
			go func() { status <- api.postQuery(t, query, `{"padding":`+jsonListOf(objects, "{}")+`}`).Code }()
			synctest.Wait()
			return status
		}
		const (
			setSecret      = `mutation { setSecret(input: {name: "a"}) { revision } }`
			heartbeat      = `mutation { heartbeat(input: {uid: "u", incarnation: 1}) { epoch } }`
			overHalfBudget = 200_000 // objects of padding; two such requests don't fit together
			largeForAgent  = 30_000  // needs memory too, but agents have a budget of their own
			tiny           = 1
		)

		firstLarge := sendInBackground(model.Admin, setSecret, overHalfBudget)
		wantEqual(t, "operations started with the first large request", 1, started.Load())
		secondLarge := sendInBackground(model.Admin, setSecret, overHalfBudget)
		wantEqual(t, "operations started while the second one waits", 1, started.Load())
		small := sendInBackground(model.Admin, setSecret, tiny)
		wantEqual(t, "operations started after a small request", 2, started.Load())
		ofAgent := sendInBackground(model.NodeAgent, heartbeat, largeForAgent)
		wantEqual(t, "operations started after an agent's request", 3, started.Load())

		// The first request keeps its memory, so the second one waits until its time is up.
		wantEqual(t, "the status after waiting in vain", http.StatusServiceUnavailable, <-secondLarge)

		// A third large request waits too, but gets the memory of the first one in time.
		thirdLarge := sendInBackground(model.Admin, setSecret, overHalfBudget)
		wantEqual(t, "operations started while the third one waits", 3, started.Load())
		close(mayFinish)
		for _, status := range []<-chan int{firstLarge, small, ofAgent, thirdLarge} {
			wantEqual(t, "the status", http.StatusOK, <-status)
		}
	})
}

// The limit on JSON values must not refuse a valid request. The most values per byte are in an agent's report of
// instances that have the most services and checks, so such a report of the largest size must pass.
func TestLargeRequest_TheDensestReportFits(t *testing.T) {
	const largestRequest = 8 * mebibyte
	api := newAPI(t)
	service := `{"id":1,"generation":1,"status":"FAILED","health":"HEALTHY","checks":` +
		jsonListOf(model.MaxChecks, `{"name":"a","status":"OK"}`) + `}`
	instance := `{"machine":"m","epoch":"","id":1,"generation":1,"status":"FAILED","services":` +
		jsonListOf(model.MaxServices, service) + `}`
	instances := jsonListOf(largestRequest/len(instance)-1, instance)

	// The report lacks its uid. The server notices that only after all limits, and the test saves the time to apply it.
	response := api.postQuery(t,
		`mutation($report: ReportInstancesInput!) { reportInstances(input: $report) { revision } }`,
		`{"report":{"instances":`+instances+`}}`)

	wantContains(t, response.Body.String(), `"field":"uid"`)
}

// jsonListOf returns a list that repeats one element.
func jsonListOf(count int, element string) string {
	return "[" + strings.Repeat(element+",", count-1) + element + "]"
}

// variablesWithApps returns the variable $input for a project with some number of apps.
func variablesWithApps(count int) string {
	return `{"input":{"name":"shop","apps":` + jsonListOf(count, `{"app":{"name":"a"}}`) + `}}`
}

// minimalOperation returns an operation with one field, whose required arguments are variables.
func minimalOperation(schema *ast.Schema, root *ast.Definition, field *ast.FieldDefinition) string {
	variables, arguments, selection := "", "", ""
	for _, argument := range field.Arguments {
		if argument.Type.NonNull {
			variables += fmt.Sprintf(" $%s: %s", argument.Name, argument.Type)
			arguments += fmt.Sprintf(" %[1]s: $%[1]s", argument.Name)
		}
	}
	if !schema.Types[field.Type.Name()].IsLeafType() {
		selection = "{ __typename }"
	}
	text := fmt.Sprintf("%s(%s) { %s(%s) %s }", strings.ToLower(root.Name), variables, field.Name, arguments, selection)
	return strings.ReplaceAll(text, "()", "")
}
