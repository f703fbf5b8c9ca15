package transport_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/gorilla/websocket"
	"go.uber.org/goleak"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

const (
	epoch       = "00000000000000aa"
	nodeChanges = `subscription Watch($since: Cursor, $initial: Boolean) { nodeChanges(since: $since, initial: $initial) { type cursor revision left node { id status labels } } }`
)

// fixture is a server whose resolvers are made for tests: it serves the hub over a
// log in memory.
type fixture struct {
	generated.ResolverRoot // nil: the tests use no other resolvers

	t        testing.TB
	hub      *watch.Hub
	handler  *transport.Handler
	server   *httptest.Server
	log      *memory
	resolved atomic.Int64  // subscriptions
	deriver  watch.Deriver // of nodeChanges; nil: none
	producers
	release chan struct{}
}

// newFixture starts a server, and ends it and all of its connections after the test.
func newFixture(t testing.TB, o transport.Options) *fixture {
	t.Helper()
	return newFixtureWith(t, o, httptest.NewServer)
}

// newFixtureInMemory is newFixture without sockets, which works in virtual time.
func newFixtureInMemory(t testing.TB, o transport.Options) *fixture {
	t.Helper()
	return newFixtureWith(t, o, func(handler http.Handler) *httptest.Server { return httptest.NewTestServer(t, handler) })
}

func newFixtureWith(t testing.TB, o transport.Options, serve func(http.Handler) *httptest.Server) *fixture {
	t.Helper()
	if o.ShutdownOver == 0 {
		o.ShutdownOver = time.Millisecond
	}
	f := &fixture{t: t, log: &memory{}, release: make(chan struct{})}
	f.hub = watch.New(f.log, watch.Options{RingSize: 256})
	f.hub.Reset(epoch, model.Position{}, model.Position{})
	f.handler = transport.New(generated.NewLimitedSchema(generated.Config{
		Schema:    parsedSchema(),
		Resolvers: f,
		Directives: generated.DirectiveRoot{Auth: func(ctx context.Context, _ any, next graphql.Resolver, requires model.Access) (any, error) {
			if !model.PrincipalOf(ctx).Allows(requires) {
				return nil, model.Errorf(model.Forbidden, "the role %s is needed", requires)
			}
			return next(ctx)
		}},
	}), f.hub, o)
	f.server = serve(f.handler)
	t.Cleanup(func() {
		f.server.Close()
		if err := f.handler.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
		if held := f.handler.Stats().AnswerBytes; held != 0 {
			t.Errorf("answers hold %d bytes after the shutdown", held)
		}
		f.server.Client().CloseIdleConnections()
	})
	return f
}

// change commits and announces count changes of one node.
func (f *fixture) change(count int) { f.hub.Publish(f.log.write(model.KindNode, count)) }

// changeCluster makes changes that nodeChanges does not deliver.
func (f *fixture) changeCluster(count int) { f.hub.Publish(f.log.write(model.KindCluster, count)) }

// memory is a log in memory.
type memory struct {
	mu    sync.Mutex
	rows  []model.Change
	floor int64
}

func (m *memory) write(kind model.ChangeKind, count int) []*model.Change {
	m.mu.Lock()
	defer m.mu.Unlock()
	var written []*model.Change
	for range count {
		revision := int64(len(m.rows) + 1)
		c := model.Change{
			Revision: revision, Epoch: epoch, Batch: fmt.Sprintf("%016x", revision), At: time.Unix(revision, 0),
			Kind: kind, ObjectID: "n1", Status: string(model.Healthy),
			Node: &model.Node{ID: "n1", Status: model.Healthy, Labels: model.Map{"zone": "a"}, Revision: revision},
		}
		if err := c.Encode(); err != nil {
			panic(err)
		}
		m.rows = append(m.rows, c)
		written = append(written, &c)
	}
	return written
}

func (m *memory) ChangesAfter(_ context.Context, after int64, limit int) ([]*model.Change, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var found []*model.Change
	for i := max(after, m.floor); i < int64(len(m.rows)) && len(found) < limit; i++ {
		row := m.rows[i]
		row.Node = nil
		found = append(found, &row)
	}
	return found, nil
}

func (m *memory) PositionAt(_ context.Context, revision int64) (model.Position, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if revision <= m.floor || revision > int64(len(m.rows)) {
		return model.Position{}, false, nil
	}
	return model.Position{Revision: revision, Tag: m.rows[revision-1].Batch}, true, nil
}

// The resolvers. What is not set panics when it is asked for, which is a test too.

func (f *fixture) Node() generated.NodeResolver         { return nodes{f: f} }
func (f *fixture) Query() generated.QueryResolver       { return queries{f: f} }
func (f *fixture) Mutation() generated.MutationResolver { return mutations{f: f} }
func (f *fixture) Subscription() generated.SubscriptionResolver {
	return subscriptions{f: f}
}

type nodes struct {
	generated.NodeResolver
	f *fixture
}

func (nodes) LastSeen(context.Context, *model.Node) (*time.Time, error) { return nil, nil }

func (nodes) Changes(context.Context, *model.Node, *int) ([]*model.Change, error) {
	return nil, errors.New("SELECT secret FROM changes")
}

type queries struct {
	generated.QueryResolver
	f *fixture
}

func (queries) ServerInfo(context.Context) (*model.ServerInfo, error) {
	return &model.ServerInfo{Version: "1.2.3"}, nil
}

func (q queries) Node(ctx context.Context, id string) (*model.Node, error) {
	switch id {
	case "boom":
		return nil, errors.New("SELECT secret FROM nodes: disk I/O error")
	case "panic":
		panic("secret")
	case "gone":
		return nil, fmt.Errorf("wrapped: %w", model.Errorf(model.NotFound, "no node gone; list them with nodes"))
	case "slow":
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-q.f.release:
		}
	}
	return &model.Node{ID: model.NodeID(id), Status: model.Healthy}, nil
}

func (queries) Nodes(context.Context, *model.NodeFilter, *int, *string, *model.Order) (*model.NodeConnection, error) {
	return &model.NodeConnection{PageInfo: &model.PageInfo{}, Count: func() int { return 0 }}, nil
}

type mutations struct {
	generated.MutationResolver
	f *fixture
}

func (mutations) Heartbeat(context.Context, model.HeartbeatInput) (*model.Beat, error) {
	return &model.Beat{NextBeatIn: 10 * time.Second, Epoch: epoch, DesiredRevision: 7}, nil
}

func (mutations) ReportInstances(_ context.Context, input model.ReportInstancesInput) (*generated.ReportInstancesPayload, error) {
	return &generated.ReportInstancesPayload{Remove: []string{}, Revision: int64(len(input.Instances))}, nil
}

func (mutations) CordonNode(_ context.Context, input generated.CordonNodeInput) (*generated.CordonNodePayload, error) {
	return nil, model.InvalidField("reason", "%q is not one", *input.Reason)
}

type subscriptions struct {
	generated.SubscriptionResolver
	f *fixture
}

func (s subscriptions) NodeChanges(ctx context.Context, _ *model.Cursor, _ *bool, filter *model.NodeFilter) (<-chan *model.Event, error) {
	s.f.resolved.Add(1)
	if filter != nil && filter.Role != nil {
		return nil, model.InvalidField("filter.role", "it is not served here")
	}
	spec := watch.Spec{
		Match: func(c *model.Change) (bool, bool) { return c.Kind == model.KindNode, false },
		Snapshot: func() (model.Position, func() (*model.Change, bool)) {
			at, left := s.f.hub.Head(), 2
			return at, func() (*model.Change, bool) {
				left--
				id := fmt.Sprintf("p%d", left)
				return &model.Change{
					Revision: at.Revision, At: time.Unix(1, 0), Kind: model.KindNode, ObjectID: id,
					Node: &model.Node{ID: model.NodeID(id), Status: model.Healthy},
				}, left >= 0
			}
		},
	}
	spec.Deriver = s.f.deriver
	return s.f.hub.Serve(ctx, spec, watch.Request{})
}

// client is a WebSocket client that speaks raw messages.
type client struct {
	t  testing.TB
	ws *websocket.Conn
}

// dial connects without an init.
func (f *fixture) dial() *client {
	f.t.Helper()
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}, ReadBufferSize: 1024, WriteBufferSize: 1024, TLSClientConfig: f.trust()}
	dialer.NetDialContext = f.server.Client().Transport.(*http.Transport).DialContext
	ws, response, err := dialer.Dial(f.wsURL(), nil)
	if err != nil {
		f.t.Fatalf("dial: %v", err)
	}
	_ = response.Body.Close()
	c := &client{t: f.t, ws: ws}
	f.t.Cleanup(func() { _ = ws.Close() })
	return c
}

// secure restarts the server with TLS.
func (f *fixture) secure() {
	f.server.Close()
	f.server = httptest.NewTLSServer(f.handler)
}

// trust is how clients take the server, by TLS.
func (f *fixture) trust() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// withAndWithoutTLS runs a test with plain connections and by TLS.
func withAndWithoutTLS(t *testing.T, o transport.Options, test func(t *testing.T, f *fixture)) {
	t.Helper()
	t.Run("plain", func(t *testing.T) { test(t, newFixture(t, o)) })
	t.Run("TLS", func(t *testing.T) {
		f := newFixture(t, o)
		f.secure()
		test(t, f)
	})
}

func (f *fixture) wsURL() string { return "ws" + strings.TrimPrefix(f.server.URL, "http") }

// connect connects and is acknowledged.
func (f *fixture) connect() *client {
	f.t.Helper()
	c := f.dial()
	c.send(`{"type":"connection_init"}`)
	c.expect(`{"type":"connection_ack"}`)
	return c
}

func (c *client) send(text string) {
	c.t.Helper()
	if err := c.ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
		c.t.Fatalf("send %.80s: %v", text, err)
	}
}

// What receive returns for each close code, before any reason.
const (
	closedGoingAway      = "close 1001"
	closedTooLarge       = "close 1009"
	closedTryLater       = "close 1013"
	closedBadRequest     = "close 4400"
	closedUnauthorized   = "close 4401"
	closedForbidden      = "close 4403"
	closedBadSubprotocol = "close 4406"
	closedInitTimeout    = "close 4408"
	closedDuplicateID    = "close 4409"
	closedSecondInit     = "close 4429"
)

// receive returns the next message, or the close frame as "close 4400 reason".
func (c *client) receive() string {
	c.t.Helper()
	_ = c.ws.SetReadDeadline(time.Now().Add(time.Minute))
	_, b, err := c.ws.ReadMessage()
	if closed, ok := errors.AsType[*websocket.CloseError](err); ok {
		return fmt.Sprintf("close %d %s", closed.Code, closed.Text)
	}
	if err != nil {
		return "error " + err.Error()
	}
	return string(b)
}

func (c *client) expect(prefix string) string {
	c.t.Helper()
	got := c.receive()
	if !strings.HasPrefix(got, prefix) {
		c.t.Fatalf("got  %s\nwant %s", got, prefix)
	}
	return got
}

// within waits until a condition holds that a real process brings about.
func within(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

var parsedSchema = sync.OnceValue(apischema.Load)
