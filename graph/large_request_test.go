package graph_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// postRaw sends a query with variables that are JSON already.
func (a *api) postRaw(query, variables string) *httptest.ResponseRecorder {
	body := fmt.Sprintf(`{"query":%q,"variables":%s}`, query, variables)
	request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	a.ServeHTTP(response, request)
	return response
}

func listOf(element string, n int) string {
	return "[" + strings.Repeat(element+",", n-1) + element + "]"
}

func projectOf(apps int) string {
	return `{"i":{"name":"shop","apps":` + listOf(`{"app":{"name":"a"}}`, apps) + `}}`
}

// operationOf returns an operation with one field, whose required arguments are variables.
func operationOf(schema *ast.Schema, root *ast.Definition, field *ast.FieldDefinition) string {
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

func TestLargeRequest_FollowsFromTheInputTypes(t *testing.T) {
	a := newAPIWith(t, false, transport.Options{
		Limits:       transport.Limits{Body: 1},
		Authenticate: authenticateAs(&model.Principal{Name: "look", Role: model.Viewer}),
	})
	schema := generated.ParseSchema()
	var large []string
	for _, root := range []*ast.Definition{schema.Query, schema.Mutation, schema.Subscription} {
		for _, field := range root.Fields {
			response := a.postRaw(operationOf(schema, root, field), "{}")
			if response.Code == http.StatusTooManyRequests {
				continue
			}
			large = append(large, field.Name)
			if !strings.Contains(response.Body.String(), "FORBIDDEN") {
				t.Errorf("a VIEWER may send a large %s: %.200s", field.Name, response.Body)
			}
		}
	}
	for name := range strings.FieldsSeq(`registerNode reportInstances answerAgentRequest reportIngress reportPaths
		setSecret launchInstance deployService deployApp planApp applyProject planProject fillConflicts applyCompose
		planCompose rehearseProject rehearseCompose setProjectVariables launchOneOff createJob registerService`) {
		if !slices.Contains(large, name) {
			t.Errorf("%s may not be large, only %v", name, large)
		}
	}
}

func TestLargeRequest_IsRefusedBeforeItIsDecoded(t *testing.T) {
	const plan = `query($i: ApplyProjectInput!) { planProject(input: $i) { __typename } }`
	reuse := `query($a: ProjectAppInput!) { planProject(input: {name: "shop", apps: ` + listOf("$a", 400) + `}) { __typename } }`
	var caller model.Principal
	a := newAPIWith(t, false, transport.Options{Authenticate: authenticateAs(&caller)})
	for name, c := range map[string]struct {
		role                   model.Role
		query, variables, want string
	}{
		"a role that is too low":    {model.Viewer, plan, projectOf(50_000), "FORBIDDEN"},
		"an operation without bulk": {model.Admin, "{ __typename }", projectOf(50_000), "at most 65536"},
		"an unknown field":          {model.Admin, "{ newer }", projectOf(50_000), "Cannot query field"},
		"too many values":           {model.Admin, plan, `{"i":` + listOf("{}", 500_000) + `}`, "too many JSON values"},
		"too many large structs":    {model.Admin, plan, `{"i":{"apps":` + listOf(`{"app":{}}`, 120_000) + `}}`, "too many JSON values"},
		"a variable in many places": {
			model.Admin, reuse, `{"a":{"app":{"name":"a","runtime":{"ports":` + listOf("{}", 20_000) + `}}}}`,
			"too many JSON values",
		},
	} {
		caller = model.Principal{Name: "caller", Role: c.role}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := a.postRaw(c.query, c.variables).Body.String()
		runtime.ReadMemStats(&after)
		if objects := after.Mallocs - before.Mallocs; !strings.Contains(got, c.want) || objects > 20_000 {
			t.Errorf("%s: %d allocations for %.300s, want %s", name, objects, got, c.want)
		}
	}
}

func TestLargeRequest_IsForbiddenLikeASmallOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const apply = `mutation($i: ApplyProjectInput!) { ... { p: applyProject(input: $i) { __typename } } }`
		caller := model.Principal{Name: "look", Role: model.Viewer}
		a := newAPIWith(t, false, transport.Options{Authenticate: authenticateAs(&caller)})
		small, large := a.postRaw(apply, projectOf(1)), a.postRaw(apply, projectOf(5000))
		if large.Code != small.Code || large.Body.String() != small.Body.String() {
			t.Errorf("got %d %s, want %d %s", large.Code, large.Body, small.Code, small.Body)
		}
		time.Sleep(time.Minute) // refusals are written in batches
		caller = model.Local()
		if got := a.must(t, `{ auditLog(filter: {refused: true}) { nodes { action } } }`, nil); strings.Count(got, "applyProject") != 2 {
			t.Errorf("the audit log has %s, want both refusals", got)
		}
	})
}

func TestLargeRequest_WaitsForMemoryWhileOthersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var executing atomic.Int64
		proceed := make(chan struct{})
		hold := func(context.Context, graphql.OperationHandler) graphql.ResponseHandler {
			executing.Add(1)
			<-proceed
			return graphql.OneShot(&graphql.Response{Data: json.RawMessage("{}")})
		}
		var caller model.Principal
		a := newAPIWith(t, false, transport.Options{
			Authenticate:     authenticateAs(&caller),
			AroundOperations: []graphql.OperationMiddleware{hold},
		})
		statuses := make(chan int, 5)
		send := func(role model.Role, objects int, want int64) {
			t.Helper()
			caller = model.Principal{Name: "caller", Role: role}
			query := `mutation { setSecret(input: {name: "a"}) { revision } }`
			if role == model.NodeAgent {
				query = `mutation { heartbeat(input: {uid: "u", incarnation: 1}) { epoch } }`
			}
			go func() { statuses <- a.postRaw(query, `{"unused":`+listOf("{}", objects)+`}`).Code }()
			synctest.Wait()
			if got := executing.Load(); got != want {
				t.Errorf("after %d objects of %s, %d requests have begun, want %d", objects, role, got, want)
			}
		}
		send(model.Admin, 200_000, 1)
		send(model.Admin, 200_000, 1)
		send(model.Admin, 1, 2)
		send(model.NodeAgent, 30_000, 3)
		if got := <-statuses; got != http.StatusServiceUnavailable {
			t.Errorf("status after waiting in vain = %d, want 503", got)
		}
		send(model.Admin, 200_000, 3)
		close(proceed)
		for range 4 {
			if got := <-statuses; got != http.StatusOK {
				t.Errorf("status = %d, want 200", got)
			}
		}
	})
}

func TestLargeRequest_TheDensestReportFits(t *testing.T) {
	service := `{"id":1,"generation":1,"status":"FAILED","health":"HEALTHY","checks":` +
		listOf(`{"name":"a","status":"OK"}`, model.MaxChecks) + `}`
	instance := `{"machine":"m","epoch":"","id":1,"generation":1,"status":"FAILED","services":` +
		listOf(service, model.MaxServices) + `}`
	const report = `mutation($i: ReportInstancesInput!) { reportInstances(input: $i) { revision } }`
	got := newAPI(t).postRaw(report, `{"i":{"instances":`+listOf(instance, 8<<20/len(instance)-1)+`}}`).Body.String()
	if !strings.Contains(got, `"field":"i.uid"`) { // this error comes after all limits, and saves the time for the rest
		t.Errorf("got %.300s, want that only its uid is missed", got)
	}
}
