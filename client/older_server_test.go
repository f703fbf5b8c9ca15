package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/formatter"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/parser"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/internal/olderschema"
	"github.com/muster-cloud/muster/model"
)

// releasedSchema is the schema of the first release.
func releasedSchema(t *testing.T) *ast.Schema {
	t.Helper()
	text := read(t, "testdata/fc9f5b7/schema.graphqls")
	schema, err := gqlparser.LoadSchema(&ast.Source{Name: "released", Input: text})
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

func operationsIn(t *testing.T, path string) *ast.QueryDocument {
	t.Helper()
	document, err := parser.ParseQuery(&ast.Source{Name: path, Input: read(t, path)})
	if err != nil {
		t.Fatal(err)
	}
	return document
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

// Each operation that the first release had can be sent to a server of it, without the fields that came later.
func TestOperations_AreTakenByTheFirstRelease(t *testing.T) {
	if checkOperationsAgainst(t, "testdata/fc9f5b7") == 0 {
		t.Error("no operation has a new field, so this test shows nothing")
	}
}

func TestOperations_AreTakenByTheLastRelease(t *testing.T) {
	checkOperationsAgainst(t, "../internal/test/compat/baseline")
}

// checkOperationsAgainst takes a directory with the schema and the operations of a release. It returns how often it
// had to leave fields out.
func checkOperationsAgainst(t *testing.T, dir string) (reduced int) {
	schema := gqlparser.MustLoadSchema(&ast.Source{Input: read(t, dir+"/schema.graphqls")})
	present := operationsIn(t, "operations.graphql")
	released := operationsIn(t, dir+"/operations.graphql")
	for _, o := range present.Operations {
		if released.Operations.ForName(o.Name) == nil {
			continue // only newer servers have it
		}
		text := alone(present, o)
		for {
			_, err := gqlparser.LoadQueryWithRules(schema, text, rules.NewDefaultRules())
			if err == nil {
				break
			}
			shorter, ok := olderschema.WithoutUnknown(text, err)
			if !ok {
				t.Errorf("%s is refused: %v", o.Name, err)
				break
			}
			text = shorter
			reduced++
		}
	}
	return reduced
}

// released is a server of the first release that answers what it takes with nothing.
type released struct {
	t      *testing.T
	schema *ast.Schema
	asked  int
}

func (s *released) refuse(query string) gqlerror.List {
	s.asked++
	_, err := gqlparser.LoadQueryWithRules(s.schema, query, rules.NewDefaultRules())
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

func TestClient_ReadsFromAServerOfTheFirstRelease(t *testing.T) {
	s := &released{t: t, schema: releasedSchema(t)}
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
