package transport_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

func subscribe(id, query string) string {
	b, _ := json.Marshal(map[string]any{"id": id, "type": "subscribe", "payload": map[string]any{"query": query}})
	return string(b)
}

// step is what a client does next in a conversation.
type step func(*client)

func send(message string) step { return func(c *client) { c.send(message) } }

// wantReply expects the beginning of the next message.
func wantReply(prefix string) step { return func(c *client) { c.expect(prefix) } }

// The server answers each sequence of messages as the protocol graphql-transport-ws requires. A violation of the
// protocol closes the socket with its code, and an error in an operation ends only that operation.
func TestWebSocket_Conversations(t *testing.T) {
	const live = `subscription { nodeChanges(initial: false) { type } }`
	init, wantAck := send(`{"type":"connection_init"}`), wantReply(`{"type":"connection_ack"}`)
	for _, tc := range []struct {
		name  string
		steps []step
	}{
		{"subscribe before init", []step{
			send(subscribe("1", "{ serverInfo { version } }")),
			wantReply(closedUnauthorized),
		}},
		{"second init", []step{init, wantAck, init, wantReply(closedSecondInit)}},
		{"init timeout", []step{wantReply(closedInitTimeout)}},
		{"init refused", []step{
			send(`{"type":"connection_init","payload":{"key":"bad"}}`),
			wantReply(closedForbidden + " the key is not known"),
		}},
		{"init while the keys cannot be read", []step{
			send(`{"type":"connection_init","payload":{"key":"later"}}`),
			wantReply(closedTryLater),
		}},
		{"init payload is text", []step{
			send(`{"type":"connection_init","payload":"x"}`),
			wantReply(closedBadRequest),
		}},
		{"init payload is a list", []step{
			send(`{"type":"connection_init","payload":[]}`),
			wantReply(closedBadRequest),
		}},
		{"init payload is null", []step{send(`{"type":"connection_init","payload":null}`), wantAck}},
		{"garbage before init", []step{send(`garbage`), wantReply(closedBadRequest)}},
		{"garbage after init", []step{init, wantAck, send(`{"type":`), wantReply(closedBadRequest)}},
		{"a list", []step{init, wantAck, send(`[]`), wantReply(closedBadRequest)}},
		{"unknown type", []step{init, wantAck, send(`{"type":"nope"}`), wantReply(closedBadRequest)}},
		{"type is a number", []step{init, wantAck, send(`{"type":1}`), wantReply(closedBadRequest)}},
		{"subscribe without id", []step{
			init, wantAck,
			send(`{"type":"subscribe","payload":{"query":"{ serverInfo { version } }"}}`),
			wantReply(closedBadRequest),
		}},
		{"subscribe with an empty id", []step{
			init, wantAck,
			send(subscribe("", "{ serverInfo { version } }")),
			wantReply(closedBadRequest),
		}},
		{"subscribe with a long id", []step{
			init, wantAck,
			send(subscribe(strings.Repeat("x", 129), "{ serverInfo { version } }")),
			wantReply(closedBadRequest),
		}},
		{"subscribe without payload", []step{
			init, wantAck,
			send(`{"id":"1","type":"subscribe"}`),
			wantReply(closedBadRequest),
		}},
		{"subscribe without query", []step{
			init, wantAck,
			send(`{"id":"1","type":"subscribe","payload":{}}`),
			wantReply(closedBadRequest),
		}},
		{"subscribe with a query that is a number", []step{
			init, wantAck,
			send(`{"id":"1","type":"subscribe","payload":{"query":1}}`),
			wantReply(closedBadRequest),
		}},
		{"subscribe with variables that are a list", []step{
			init, wantAck,
			send(`{"id":"1","type":"subscribe","payload":{"query":"{a}","variables":[]}}`),
			wantReply(closedBadRequest),
		}},
		{"complete without id", []step{init, wantAck, send(`{"type":"complete"}`), wantReply(closedBadRequest)}},
		{"live id again", []step{
			init, wantAck,
			send(subscribe("1", live)),
			wantReply(`{"id":"1","type":"next","payload":{"data":{"nodeChanges":{"type":"SYNCED"}}}}`),
			send(subscribe("1", live)),
			wantReply(closedDuplicateID + " Subscriber for 1 already exists"),
		}},
		{"ping with payload", []step{
			init, wantAck,
			send(`{"type":"ping","payload":{"a":1}}`),
			wantReply(`{"type":"pong","payload":{"a":1}}`),
		}},
		{"ping before init", []step{send(`{"type":"ping"}`), wantReply(`{"type":"pong"}`)}},
		{"pong is ignored", []step{
			init, wantAck,
			send(`{"type":"pong"}`),
			send(`{"type":"ping"}`),
			wantReply(`{"type":"pong"}`),
		}},
		{"query", []step{
			init, wantAck,
			send(subscribe("1", "{ serverInfo { version } }")),
			wantReply(`{"id":"1","type":"next","payload":{"data":{"serverInfo":{"version":"1.2.3"}}}}`),
			wantReply(`{"id":"1","type":"complete"}`),
		}},
		{"mutation", []step{
			init, wantAck,
			send(subscribe("1", `mutation { heartbeat(input: {uid: "u", incarnation: 1}) { nextBeatIn } }`)),
			wantReply(`{"id":"1","type":"next","payload":{"data":{"heartbeat":{"nextBeatIn":"10s"}}}}`),
			wantReply(`{"id":"1","type":"complete"}`),
		}},
		{"error ends that one only, without complete", []step{
			init, wantAck,
			send(subscribe("1", "{ nope }")),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"Cannot query field \"nope\" on type \"Query\".`),
			send(subscribe("1", "{ serverInfo { version } }")),
			wantReply(`{"id":"1","type":"next"`),
			wantReply(`{"id":"1","type":"complete"}`),
		}},
		{"missing variable", []step{
			init, wantAck,
			send(subscribe("1", "query($id: ID!) { node(id: $id) { id } }")),
			wantReply(`{"id":"1","type":"error"`),
		}},
		{"a resolver refuses", []step{
			init, wantAck,
			send(subscribe("1", `subscription { nodeChanges(filter: {role: SERVICE}) { type } }`)),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"filter.role: it is not served here"`),
		}},
		{"a resolver panics in a subscription", []step{
			init, wantAck,
			send(subscribe("1", `subscription { healthChanges { type } }`)),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"internal error`),
			send(`{"type":"ping"}`),
			wantReply(`{"type":"pong"}`),
		}},
		{"a bad cursor", []step{
			init, wantAck,
			send(subscribe("1", `subscription { nodeChanges(since: "x") { type } }`)),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"cursor: it has 1 characters`),
		}},
		{"a cursor that is a number", []step{
			init, wantAck,
			send(subscribe("1", `subscription { nodeChanges(since: 5) { type } }`)),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"cursor: `),
		}},
		{"a conditional root field", []step{
			init, wantAck,
			send(subscribe("1", `subscription { nodeChanges @skip(if: true) { type } }`)),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"the field nodeChanges of a subscription cannot have directives`),
		}},
		{"silence after complete", []step{
			init, wantAck,
			send(subscribe("1", live)),
			wantReply(`{"id":"1","type":"next"`),
			send(`{"id":"1","type":"complete"}`),
			send(`{"type":"ping"}`),
			wantReply(`{"type":"pong"}`),
		}},
		{"an id again right after complete", []step{
			init, wantAck,
			send(subscribe("1", live)),
			wantReply(`{"id":"1","type":"next"`),
			send(`{"id":"1","type":"complete"}`),
			send(subscribe("1", live)),
			wantReply(`{"id":"1","type":"next"`),
			send(`{"id":"1","type":"complete"}`),
			send(`{"type":"ping"}`),
			wantReply(`{"type":"pong"}`),
		}},
		{"complete of an unknown id", []step{
			init, wantAck,
			send(`{"id":"zz","type":"complete"}`),
			send(`{"type":"ping"}`),
			wantReply(`{"type":"pong"}`),
		}},
		{"too large", []step{
			init, wantAck,
			send(subscribe("1", strings.Repeat(" ", 9<<20))),
			wantReply(closedTooLarge),
		}},
		{"above the usual limit", []step{
			init, wantAck,
			send(subscribe("1", "{ serverInfo { version } }"+strings.Repeat(" ", 70<<10))),
			wantReply(`{"id":"1","type":"error","payload":[{"message":"the request has 71`),
		}},
		{"too many operations", []step{
			init, wantAck,
			send(subscribe("1", live)),
			wantReply(`{"id":"1","type":"next"`),
			send(subscribe("2", live)),
			wantReply(`{"id":"2","type":"next"`),
			send(subscribe("3", live)),
			wantReply(`{"id":"3","type":"error","payload":[{"message":"the limit of 2 operations`),
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			initTimeout := time.Minute
			if tc.name == "init timeout" {
				initTimeout = 300 * time.Millisecond
			}
			f := newFixture(t, transport.Options{
				InitTimeout:  initTimeout,
				Limits:       transport.Limits{Operations: 2},
				Authenticate: authenticate,
			})
			c := f.dial()
			for _, step := range tc.steps {
				step(c)
			}
		})
	}
}

func authenticate(_ context.Context, _ *http.Request, init map[string]any) (model.Principal, error) {
	switch key, _ := init["key"].(string); key {
	case "bad":
		return model.Principal{}, model.Errorf(model.Unauthenticated, "the key is not known")
	case "later":
		return model.Principal{}, model.Errorf(model.Unavailable, "the keys cannot be read now")
	case "":
		return model.Local(), nil
	default:
		return model.Principal{Name: key, Role: model.Viewer}, nil
	}
}

// A binary frame closes the socket as a bad request, even if the frame holds a valid message.
func TestWebSocket_BinaryFrame(t *testing.T) {
	c := newFixture(t, transport.Options{}).connect()
	if err := c.ws.WriteMessage(websocket.BinaryMessage, []byte(`{"type":"ping"}`)); err != nil {
		t.Fatal(err)
	}
	c.expect(closedBadRequest)
}

// A page of an origin that is not allowed gets FORBIDDEN instead of a WebSocket. A socket without the subprotocol
// graphql-transport-ws is opened, and then closed.
func TestWebSocket_Upgrade(t *testing.T) {
	for _, tc := range []struct {
		name       string
		protocols  []string
		origin     string
		wantStatus int    // 0: upgraded
		wantClose  string // after the upgrade
	}{
		{name: "no subprotocol", wantStatus: 0, wantClose: closedBadSubprotocol},
		{
			name:       "another subprotocol",
			protocols:  []string{"graphql-ws"},
			wantStatus: 0,
			wantClose:  closedBadSubprotocol,
		},
		{
			name:       "a page of another origin",
			protocols:  []string{"graphql-transport-ws"},
			origin:     "http://evil.example",
			wantStatus: http.StatusForbidden,
			wantClose:  "",
		},
		{
			name:       "a page without an origin",
			protocols:  []string{"graphql-transport-ws"},
			origin:     "null",
			wantStatus: http.StatusForbidden,
			wantClose:  "",
		},
		{
			name:       "a page of an allowed origin",
			protocols:  []string{"graphql-transport-ws"},
			origin:     "https://console.example",
			wantStatus: 0,
			wantClose:  "",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(t, transport.Options{Origins: []string{"https://console.example"}})
			header := http.Header{}
			if tc.origin != "" {
				header.Set("Origin", tc.origin)
			}
			ws, response, err := (&websocket.Dialer{Subprotocols: tc.protocols}).Dial(f.wsURL(), header)
			if tc.wantStatus != 0 {
				if err == nil || response.StatusCode != tc.wantStatus {
					t.Fatalf("got %v, %v", response, err)
				}
				if b, _ := io.ReadAll(response.Body); !strings.Contains(string(b), `"code":"FORBIDDEN"`) {
					t.Errorf("body %s", b)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = ws.Close() }()
			if tc.wantClose != "" {
				(&client{t: t, ws: ws}).expect(tc.wantClose)
			}
		})
	}
}

// A socket beyond the limit of its key is closed, and one beyond the limit of the server gets the status 503. A key can
// connect again once its socket has closed.
func TestWebSocket_ConnectionLimits(t *testing.T) {
	t.Parallel()
	f := newFixture(t, transport.Options{
		Authenticate: authenticate,
		Limits:       transport.Limits{Connections: 3, ConnectionsPerPrincipal: 1},
	})
	first := f.dial()
	first.send(`{"type":"connection_init","payload":{"key":"ann"}}`)
	first.expect(`{"type":"connection_ack"}`)
	second := f.dial()
	second.send(`{"type":"connection_init","payload":{"key":"ann"}}`)
	second.expect(closedTryLater + " Too many connections of this principal")
	within(t, "one connection", func() bool { return f.handler.Stats().Connections == 1 })
	f.dial()
	f.dial()
	_, response, err := websocket.DefaultDialer.Dial(f.wsURL(), nil)
	if err == nil || response.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("a fourth connection: %v, %v", response, err)
	}
	if b, _ := io.ReadAll(response.Body); !strings.Contains(string(b), `"limit":"connections"`) {
		t.Errorf("body %s", b)
	}
	_ = first.ws.Close()
	within(t, "ann gone", func() bool { return f.handler.Stats().Connections == 2 })
	again := f.dial()
	again.send(`{"type":"connection_init","payload":{"key":"ann"}}`)
	again.expect(`{"type":"connection_ack"}`)
}

// A subscription beyond the limit gets an error that names the limit. The next one is accepted once another has
// completed.
func TestWebSocket_StreamLimit(t *testing.T) {
	f := newFixture(t, transport.Options{Limits: transport.Limits{Streams: 1}})
	c := f.connect()
	c.send(subscribe("1", `subscription { nodeChanges(initial: false) { type } }`))
	c.expect(`{"id":"1","type":"next"`)
	c.send(subscribe("2", `subscription { nodeChanges(initial: false) { type } }`))
	if got := c.expect(`{"id":"2","type":"error"`); !strings.Contains(got, `"limit":"streams"`) {
		t.Error(got)
	}
	c.send(`{"id":"1","type":"complete"}`)
	within(t, "no stream", func() bool { return f.handler.Stats().Streams == 0 })
	c.send(subscribe("3", `subscription { nodeChanges(initial: false) { type } }`))
	c.expect(`{"id":"3","type":"next"`)
}

// A report of 400 instances and over 200 KiB, far above the usual limit of a request, is accepted over a WebSocket.
func TestWebSocket_LargeReportOfAnAgent(t *testing.T) {
	c := newFixture(t, transport.Options{}).connect()
	instance := map[string]any{"machine": strings.Repeat("m", 500), "epoch": epoch, "id": "i-1", "generation": 1, "status": "RUNNING"}
	var instances []any
	for range 400 {
		instances = append(instances, instance)
	}
	b, _ := json.Marshal(map[string]any{"id": "r", "type": "subscribe", "payload": map[string]any{
		"query":     `mutation($input: ReportInstancesInput!) { reportInstances(input: $input) { revision } }`,
		"variables": map[string]any{"input": map[string]any{"uid": "u", "incarnation": 1, "sequence": 1, "epoch": epoch, "appliedRevision": 1, "instances": instances}},
	}})
	if len(b) < 200<<10 {
		t.Fatalf("only %d bytes", len(b))
	}
	c.send(string(b))
	c.expect(`{"id":"r","type":"next","payload":{"data":{"reportInstances":{"revision":400}}}}`)
}

// If a client completes a query that hangs and reuses its id at once, the client gets only the answer of the new query.
func TestWebSocket_CompleteCancelsAnOperation(t *testing.T) {
	f := newFixture(t, transport.Options{})
	c := f.connect()
	for i := range 50 {
		c.send(subscribe("q", `{ node(id: "slow") { id } }`))
		c.send(`{"id":"q","type":"complete"}`)
		c.send(subscribe("q", fmt.Sprintf(`{ node(id: "n%d") { id } }`, i)))
		c.expect(fmt.Sprintf(`{"id":"q","type":"next","payload":{"data":{"node":{"id":"n%d"}}}}`, i))
		c.expect(`{"id":"q","type":"complete"}`)
	}
}

// The server closes a socket that answers no pings, and keeps one that does.
func TestWebSocket_PingsEndADeadConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFixtureInMemory(t, transport.Options{})
		live := f.connect()
		done := make(chan string)
		go func() { done <- live.receive() }() // answers pings meanwhile
		dead := f.connect()
		dead.ws.SetPingHandler(func(string) error { return nil })

		dead.expect(closedGoingAway + " No answer to pings")

		within(t, "only the live connection", func() bool { return f.handler.Stats().Connections == 1 })
		live.send(`{"type":"ping"}`)
		if got := <-done; got != `{"type":"pong"}` {
			t.Error(got)
		}
	})
}

// A shutdown closes each WebSocket as "going away" and leaves no subscription behind. A later connection gets the
// status 503.
func TestHandler_Shutdown(t *testing.T) {
	t.Parallel()
	f := newFixture(t, transport.Options{ShutdownOver: 50 * time.Millisecond})
	var clients []*client
	for range 10 {
		c := f.connect()
		c.send(subscribe("1", nodeChanges))
		c.expect(`{"id":"1","type":"next"`)
		clients = append(clients, c)
	}
	if err := f.handler.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, c := range clients {
		got := c.receive()
		for strings.Contains(got, `"type":"next"`) {
			got = c.receive()
		}
		if !strings.HasPrefix(got, closedGoingAway+" Going away") {
			t.Error(got)
		}
	}
	if s := f.handler.Stats(); s.Connections != 0 || s.Streams != 0 || s.Groups != 0 {
		t.Errorf("left over: %+v", s)
	}
	_, response, err := websocket.DefaultDialer.Dial(f.wsURL(), nil)
	if err == nil || response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a connection after the end: %v, %v", response, err)
	}
}
