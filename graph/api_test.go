package graph_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/99designs/gqlgen/graphql"
	"github.com/google/go-cmp/cmp"
	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/internal/test/sqlitetest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// api is the whole API on a real registry.
type api struct {
	*transport.Handler
	registry *registry.Registry
	store    *store.Store
	caller   model.Principal // sends the next requests; at first the administrator on the server's machine
}

// apiOptions has the differences from the API of a real server.
type apiOptions struct {
	WithoutShortcuts bool // gqlgen executes every operation
	Transport        transport.Options
}

// newAPI starts the API of an empty cluster.
func newAPI(t testing.TB) *api {
	t.Helper()
	return newAPIWith(t, apiOptions{})
}

func newAPIWith(t testing.TB, options apiOptions) *api {
	t.Helper()
	sqlitetest.AwaitInterrupts(t)
	database, err := fixture.OpenStore(t.Context(), store.Options{Dir: t.TempDir()})
	noError(t, err)
	hub := watch.New(database, watch.Options{})
	a := &api{store: database, caller: model.Local()}
	var rules registry.Options
	silence.Ignore(&rules.Liveness.UnhealthyAfter, &rules.Liveness.PruneAfter)
	a.registry, err = registry.Open(t.Context(), registry.Deps{
		Store:           database,
		History:         database,
		Hub:             hub,
		Agents:          unreachableAgents{},
		Logger:          slog.New(slog.DiscardHandler),
		HasVolumeTarget: true,
		NewChecker:      externalcheck.New,
	}, rules)
	noError(t, err)
	a.registry.Heartbeats.Listening()
	ctx, stopRegistry := context.WithCancel(context.Background())
	stopped := make(chan error, 1)
	go func() { stopped <- a.registry.Run(ctx) }()

	settings := options.Transport
	settings.Authenticate = func(context.Context, *http.Request, map[string]any) (model.Principal, error) {
		return a.caller, nil
	}
	settings.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	settings.Authorize = graph.Authorize(a.registry)
	settings.AroundResponses = []graphql.ResponseMiddleware{graph.Loaders(a.registry)}
	if !options.WithoutShortcuts {
		settings.Shortcuts = graph.Shortcuts(a.registry)
	}
	a.Handler = transport.New(graph.NewSchema(a.registry), hub, settings)
	t.Cleanup(func() {
		_ = a.Shutdown(context.Background())
		stopRegistry()
		if err := errors.Join(<-stopped, database.Close()); err != nil {
			t.Error(err)
		}
	})
	return a
}

// unreachableAgents stands for agents to which the server cannot connect.
type unreachableAgents struct{}

func (unreachableAgents) Nudge(context.Context, state.Nudge) error { return nil }

func (unreachableAgents) Identify(context.Context, *model.Node) (model.NodeUID, int64, error) {
	return "", 0, errors.New("nobody answers")
}

// answer is a GraphQL response, or an event of a subscription.
type answer struct {
	Data   json.RawMessage
	Errors []answerError
}

type answerError struct {
	Message    string
	Extensions map[string]any
}

// post sends an HTTP request with a JSON body.
func (a *api) post(t testing.TB, body string) *httptest.ResponseRecorder {
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	a.ServeHTTP(response, request)
	return response
}

// postQuery sends a query with variables that are JSON already.
func (a *api) postQuery(t testing.TB, query, variables string) *httptest.ResponseRecorder {
	return a.post(t, fmt.Sprintf(`{"query":%q,"variables":%s}`, query, variables))
}

// execute sends a query or mutation, and returns its answer, which may have errors.
func (a *api) execute(t testing.TB, query string, variables map[string]any) answer {
	t.Helper()
	body, err := json.Marshal(map[string]any{"query": query, "variables": variables})
	noError(t, err)
	response := a.post(t, string(body))
	var decoded answer
	if err := json.Unmarshal(response.Body.Bytes(), &decoded); err != nil {
		t.Fatalf("%v: %s", err, response.Body)
	}
	return decoded
}

// mustExecute sends a query or mutation that must succeed, and returns its data as JSON.
func (a *api) mustExecute(t testing.TB, query string) string {
	t.Helper()
	return a.mustExecuteWith(t, query, nil)
}

func (a *api) mustExecuteWith(t testing.TB, query string, variables map[string]any) string {
	t.Helper()
	got := a.execute(t, query, variables)
	if len(got.Errors) > 0 {
		t.Fatalf("%s: %+v", query, got.Errors)
	}
	return string(got.Data)
}

// mustMutate executes one field of Mutation, such as `stopApp(input: {id: "web"})`, which must succeed.
func (a *api) mustMutate(t testing.TB, field string) {
	t.Helper()
	a.mustExecute(t, "mutation { "+field+" { revision } }")
}

// registerNode registers a node with 8 CPUs, 16 GiB of memory and the image "minimal". Its agent never reports.
func (a *api) registerNode(t testing.TB, id string) {
	t.Helper()
	a.mustExecuteWith(t, `mutation($id: ID!) {
		registerNode(input: {
			id: $id, hostname: "h", addr: "192.0.2.7", port: 8080, cpuCount: 8, memoryMb: 16384, incarnation: 1,
			images: ["minimal"], labels: {zone: "a"}
		}) { node { uid } }
	}`, map[string]any{"id": id})
}

// pipeListener accepts connections in memory. They have no buffers, and work in virtual time.
type pipeListener chan net.Conn

// serveInMemory serves an API until the test ends.
func serveInMemory(t testing.TB, a *api) pipeListener {
	listener := make(pipeListener)
	server := &http.Server{Handler: a}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return listener
}

func (l pipeListener) Accept() (net.Conn, error) {
	conn, isOpen := <-l
	if !isOpen {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// dial returns a connection that is closed when the test ends.
func (l pipeListener) dial(t testing.TB) net.Conn {
	clientEnd, serverEnd := net.Pipe()
	l <- serverEnd
	t.Cleanup(func() { _ = clientEnd.Close() })
	return clientEnd
}

// dialWebSocket returns a socket on which nothing has been sent yet.
func (l pipeListener) dialWebSocket(t testing.TB) *websocket.Conn {
	t.Helper()
	dialer := websocket.Dialer{
		NetDial:      func(string, string) (net.Conn, error) { return l.dial(t), nil },
		Subprotocols: []string{"graphql-transport-ws"},
	}
	socket, _, err := dialer.Dial("ws://localhost/", nil)
	noError(t, err)
	return socket
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t testing.TB, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// wantJSON compares two JSON texts, apart from white space and the order of members.
func wantJSON(t testing.TB, what, want, got string) {
	t.Helper()
	wantEqual(t, what, decodeJSON(t, want), decodeJSON(t, got))
}

func wantContains(t testing.TB, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("want %.300s in: %.2000s", part, text)
	}
}

func wantNotContains(t testing.TB, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("want no %s in: %.2000s", part, text)
	}
}

// wantErrorCode requires exactly one error, which has the code, and returns that error.
func wantErrorCode(t testing.TB, got answer, code model.Code) answerError {
	t.Helper()
	if len(got.Errors) != 1 || got.Errors[0].Extensions["code"] != string(code) {
		t.Fatalf("errors = %+v, want one with the code %s", got.Errors, code)
	}
	return got.Errors[0]
}

func decodeJSON(t testing.TB, text string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

// jsonValuesAt returns the values at a path such as "apps.nodes.name" as texts. It follows the path into each element
// of a list, and leaves out nulls.
func jsonValuesAt(t testing.TB, text, path string) (values []string) {
	t.Helper()
	var collect func(value any, names []string)
	collect = func(value any, names []string) {
		switch value := value.(type) {
		case nil:
		case []any:
			for _, element := range value {
				collect(element, names)
			}
		case map[string]any:
			member, exists := value[names[0]]
			if !exists {
				t.Fatalf("%s lacks the path %s", text, path)
			}
			collect(member, names[1:])
		default:
			values = append(values, fmt.Sprint(value))
		}
	}
	collect(decodeJSON(t, text), strings.Split(path, "."))
	return values
}

// jsonValueAt returns the only value at a path as a text.
func jsonValueAt(t testing.TB, text, path string) string {
	t.Helper()
	values := jsonValuesAt(t, text, path)
	if len(values) != 1 {
		t.Fatalf("%s has %d values at %s, want 1", text, len(values), path)
	}
	return values[0]
}
