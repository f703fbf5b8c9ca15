package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/formatter"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/validator"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/internal/olderschema"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
)

// lastRelease is the directory with the schema and the operations of the last release.
const lastRelease = "../internal/test/compat/baseline/"

func releasedSchema(t *testing.T) *ast.Schema {
	t.Helper()
	schema, err := apischema.Read(os.DirFS(lastRelease))
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// alone returns one operation of a document as text, with the fragments that it uses.
func alone(document *ast.QueryDocument, o *ast.OperationDefinition) string {
	one := &ast.QueryDocument{Operations: ast.OperationList{o}}
	used := map[string]bool{}
	var follow func(ast.SelectionSet)
	follow = func(set ast.SelectionSet) {
		for _, s := range set {
			switch s := s.(type) {
			case *ast.Field:
				follow(s.SelectionSet)
			case *ast.InlineFragment:
				follow(s.SelectionSet)
			case *ast.FragmentSpread:
				if f := document.Fragments.ForName(s.Name); !used[s.Name] {
					used[s.Name] = true
					one.Fragments = append(one.Fragments, f)
					follow(f.SelectionSet)
				}
			}
		}
	}
	follow(o.SelectionSet)
	var b strings.Builder
	formatter.NewFormatter(&b).FormatQueryDocument(one)
	return b.String()
}

// isOfAgent reports whether only agents may send a validated operation.
func isOfAgent(o *ast.OperationDefinition) bool {
	auth := o.SelectionSet[0].(*ast.Field).Definition.Directives.ForName("auth")
	return auth != nil && slices.Contains([]string{"NODE", "JOIN_TOKEN"}, auth.Arguments.ForName("requires").Value.Raw)
}

// presentOperations returns the client's operations, with the definition of each field.
func presentOperations(t *testing.T) (*ast.Schema, *ast.QueryDocument) {
	t.Helper()
	schema := apischema.Load()
	document, err := gqlparser.LoadQueryWithRules(schema, read(t, "operations.graphql"), rules.NewDefaultRules())
	if err != nil {
		t.Fatal(err)
	}
	return schema, document
}

// An upgraded agent works with a leader of the last release. So that server must accept each operation of an agent,
// once the client has left out the selected fields that came later.
func TestAgentOperations_AreAcceptedByTheLastRelease(t *testing.T) {
	// For each new operation: why the agent still works if the last release refuses it.
	mayBeRefused := map[string]string{}

	released := releasedSchema(t)
	_, present := presentOperations(t)
	checked := 0
	for _, o := range present.Operations {
		if !isOfAgent(o) || mayBeRefused[o.Name] != "" {
			continue
		}
		checked++
		for text := alone(present, o); ; {
			_, refusal := gqlparser.LoadQueryWithRules(released, text, rules.NewDefaultRules())
			if refusal == nil {
				break
			}
			var isShorter bool
			if text, isShorter = olderschema.WithoutUnknown(text, refusal); !isShorter {
				t.Errorf("the last release refuses %s: %v", o.Name, refusal)
				break
			}
		}
	}
	if checked < 10 {
		t.Errorf("found only %d operations of agents", checked)
	}
}

// The servers are upgraded first. An upgrade step in the changelog can excuse a break of a command, but not of an agent,
// whose node would be lost.
func TestAgentOperations_OfTheLastReleaseAreAccepted(t *testing.T) {
	text := read(t, lastRelease+"operations.graphql")
	released, err := gqlparser.LoadQueryWithRules(releasedSchema(t), text, rules.NewDefaultRules())
	if err != nil {
		t.Fatal(err)
	}
	present := apischema.Load()
	checked := 0
	for _, o := range released.Operations {
		if !isOfAgent(o) {
			continue
		}
		checked++
		if _, refusal := gqlparser.LoadQueryWithRules(present, alone(released, o), rules.NewDefaultRules()); refusal != nil {
			t.Errorf("the server refuses %s of the last release: %v", o.Name, refusal)
		}
	}
	if checked < 10 {
		t.Errorf("found only %d operations of agents", checked)
	}
}

// A server refuses a whole request for one unknown input field, and the client never leaves an input out. So an agent
// may send a new field only when the server asks for it, or one release after servers have learnt it.
func TestAgentInputs_AreKnownToTheLastRelease(t *testing.T) {
	// For each new field, such as "HeartbeatInput.load": why the agent never sends it to the last release.
	neverSentToLastRelease := map[string]string{
		"InstanceReportInput.record": "it repeats that of an assignment, which has one only after all servers were upgraded",
	}

	released := releasedSchema(t)
	schema, present := presentOperations(t)
	seen := map[string]bool{}
	var check func(name string)
	check = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		for _, field := range schema.Types[name].Fields {
			if old := released.Types[name]; old != nil && old.Fields.ForName(field.Name) != nil {
				check(field.Type.Name())
			} else if path := name + "." + field.Name; neverSentToLastRelease[path] == "" {
				t.Errorf("the last release refuses %s: let the agent omit it, and give the reason in this test", path)
			}
		}
	}
	for _, o := range present.Operations {
		if !isOfAgent(o) {
			continue
		}
		for _, variable := range o.VariableDefinitions {
			check(variable.Type.Name())
		}
	}
	if !seen["InstanceReportInput"] {
		t.Error("the test has not reached the reports of instances")
	}
}

// A deprecated field can be removed only when no released command or agent selects it.
func TestOperations_SelectNoDeprecatedField(t *testing.T) {
	schema, present := presentOperations(t)
	var events validator.Events
	events.OnField(func(_ *validator.Walker, field *ast.Field) {
		if field.Definition.Directives.ForName("deprecated") != nil {
			t.Errorf("operations.graphql:%d selects %s.%s", field.Position.Line, field.ObjectDefinition.Name, field.Name)
		}
	})
	validator.Walk(schema, present, &events)
}

// withoutNodeReason returns the present schema without one field that the client selects.
func withoutNodeReason(t *testing.T) *ast.Schema {
	t.Helper()
	schema := apischema.Load()
	removeField(schema, "Node", "reason")
	return schema
}

func removeField(schema *ast.Schema, typeName, field string) {
	definition := schema.Types[typeName]
	definition.Fields = slices.DeleteFunc(definition.Fields, func(f *ast.FieldDefinition) bool { return f.Name == field })
}

// released is a server of another release, which gives the same short answer to each valid operation.
type released struct {
	t       *testing.T
	schema  *ast.Schema
	version string // empty: it names none in its errors
	asked   int
}

func (s *released) refuse(query string) gqlerror.List {
	s.asked++
	_, err := gqlparser.LoadQueryWithRules(s.schema, query, rules.NewDefaultRules())
	if err != nil && s.version != "" {
		err[0].Extensions = map[string]any{"serverVersion": s.version}
	}
	return err
}

func (s *released) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) {
		s.watch(w, r)
		return
	}
	var in struct{ Query string }
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		s.t.Error(err)
	}
	w.Header().Set("Content-Type", "application/json")
	if list := s.refuse(in.Query); list != nil {
		_ = json.NewEncoder(w).Encode(map[string]any{"errors": list})
		return
	}
	_, _ = w.Write([]byte(`{"data":{"node":{"id":"a","status":"HEALTHY"}}}`))
}

func (s *released) watch(w http.ResponseWriter, r *http.Request) {
	upgrader := websocket.Upgrader{Subprotocols: []string{"graphql-transport-ws"}}
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer conn.Close()
	for {
		var m struct {
			ID, Type string
			Payload  struct{ Query string }
		}
		if conn.ReadJSON(&m) != nil {
			return
		}
		switch m.Type {
		case "connection_init":
			_ = conn.WriteJSON(map[string]string{"type": "connection_ack"})
		case "subscribe":
			if list := s.refuse(m.Payload.Query); list != nil {
				_ = conn.WriteJSON(map[string]any{"id": m.ID, "type": "error", "payload": list})
				continue
			}
			_ = conn.WriteJSON(map[string]any{"id": m.ID, "type": "next", "payload": map[string]any{
				"data": map[string]any{"nodeChanges": map[string]any{"type": "SYNCED", "cursor": "c"}},
			}})
		}
	}
}

func TestClient_LeavesOutAFieldThatAnOlderServerLacks(t *testing.T) {
	s := &released{t: t, schema: withoutNodeReason(t)}
	server := httptest.NewServer(s)
	defer server.Close()
	c, err := client.New(client.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range 2 {
		if n, err := c.Node(t.Context(), "a"); err != nil || n.Status != model.Healthy {
			t.Fatalf("got %+v, %v", n, err)
		}
	}
	if s.asked != 3 {
		t.Errorf("it was asked %d times: after the first refusal the client knows what to leave out", s.asked)
	}
	var got []string
	if err := c.WatchNodes(t.Context(), nil, client.WatchOptions{}, until(1, &got)); err == nil || len(got) != 1 {
		t.Errorf("the watch was told %q and ended with %v", got, err)
	}
}

func TestClient_FailsIfANewerServerHasRemovedAField(t *testing.T) {
	server := httptest.NewServer(&released{t: t, schema: withoutNodeReason(t), version: "99.1.0"})
	defer server.Close()
	c, err := client.New(client.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, queryErr := c.Node(t.Context(), "a")
	watchErr := c.WatchNodes(t.Context(), nil, client.WatchOptions{}, func(client.Event) error { return errEnough })
	for _, err := range []error{queryErr, watchErr} {
		if model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "upgrade the client") {
			t.Errorf("got %v, want INVALID with the advice to upgrade the client", err)
		}
	}
}
