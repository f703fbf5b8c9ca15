package transport_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/test/ssetest"
	"github.com/muster-cloud/muster/model"
)

const (
	eventsType = "text/event-stream"
	liveNodes  = `subscription { nodeChanges(initial: false) { type revision } }`

	// noTimeout turns off the read and write timeouts of newFixtureWithSockets.
	noTimeout = 0
)

// logQuery returns a subscription to instanceLogs.
func logQuery(script logScript, selection string) string {
	return fmt.Sprintf(`subscription { instanceLogs(id: %q) { %s } }`, script.asID(), selection)
}

// endlessLargeLog returns a subscription whose events of 64 KiB never end.
func endlessLargeLog() string {
	return logQuery(logScript{IsEndless: true, IsLarge: true}, "offset text")
}

func (f *fixture) stream(query string, header ...string) *ssetest.Stream {
	f.t.Helper()
	return ssetest.Open(f.t, f.server.Client(), f.server.URL, query, header...)
}

func (f *fixture) awaitNoStreams() {
	f.t.Helper()
	within(f.t, "everything is released", func() bool {
		s := f.handler.Stats()
		return s.Connections+s.Streams+s.Groups+f.producing.Load() == 0
	})
}

func authenticateHeader(ctx context.Context, r *http.Request, _ map[string]any) (model.Principal, error) {
	return authenticate(ctx, r, map[string]any{"key": r.Header.Get("Authorization")})
}

// newFixtureWithSockets returns a fixture with TLS whose handler knows its connections, like that of the real server.
func newFixtureWithSockets(t *testing.T, o transport.Options, timeout time.Duration) *fixture {
	type key struct{}
	o.ConnOf = func(r *http.Request) net.Conn { return r.Context().Value(key{}).(net.Conn) }
	f := newFixture(t, o)
	f.server.Close()
	f.server = httptest.NewUnstartedServer(f.handler)
	f.server.Config.ReadTimeout = timeout
	f.server.Config.WriteTimeout = timeout
	f.server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, key{}, c)
	}
	f.server.StartTLS()
	return f
}

// Each form of a request for server-sent events, valid or not, gets its status, media type and body. Each event stream
// ends with the event complete.
func TestEvents_Exchanges(t *testing.T) {
	const (
		version = `{ serverInfo { version } }`
		piece   = `data: {"data":{"instanceLogs":{"offset":1}}}`
		both    = eventsType + ", " + jsonType + ";q=0.5"
	)
	logs := logQuery(logScript{Pieces: 1}, "offset")
	f := newFixture(t, transport.Options{Origins: []string{"https://ops.example"}, Authenticate: authenticateHeader})
	for _, tc := range []struct {
		name           string
		method         string // default: POST
		query, header  string
		wantStatus     int
		wantType, want string
	}{
		{name: "subscription", query: logs, wantStatus: 200, wantType: eventsType, want: piece},
		{name: "subscription by GET", method: "GET", query: logs, wantStatus: 200, wantType: eventsType, want: piece},
		{
			name:       "subscription with both types",
			query:      logs,
			header:     "Accept: " + both,
			wantStatus: 200,
			wantType:   eventsType,
			want:       piece,
		},
		{
			name:       "subscription with any type",
			query:      logs,
			header:     "Accept: */*",
			wantStatus: 200,
			wantType:   jsonType,
			want:       "Accept: text/event-stream",
		},
		{
			name:       "weight of zero",
			query:      logs,
			header:     "Accept: " + eventsType + ";q=0",
			wantStatus: 406,
			wantType:   jsonType,
			want:       "INVALID",
		},
		{name: "query", query: version, wantStatus: 200, wantType: eventsType, want: `data: {"data":{"serverInfo"`},
		{
			name:       "query with both types",
			query:      version,
			header:     "Accept: " + both,
			wantStatus: 200,
			wantType:   jsonType,
			want:       "1.2.3",
		},
		{
			name:       "mutation by GET",
			method:     "GET",
			query:      "mutation { __typename }",
			wantStatus: 405,
			wantType:   jsonType,
			want:       "needs POST",
		},
		{
			name:       "invalid document",
			query:      "subscription { nope }",
			wantStatus: 200,
			wantType:   eventsType,
			want:       "INVALID",
		},
		{
			name:       "large document",
			query:      logs + strings.Repeat(" ", 70<<10),
			wantStatus: 429,
			wantType:   jsonType,
			want:       "LIMIT",
		},
		{
			name:       "failing resolver",
			query:      logQuery(logScript{Pieces: 1, End: withUnavailable}, "offset"),
			wantStatus: 200,
			wantType:   eventsType,
			want:       "UNAVAILABLE",
		},
		{
			name:       "panic",
			query:      logQuery(logScript{Pieces: 1, End: withPanic}, "offset"),
			wantStatus: 200,
			wantType:   eventsType,
			want:       "INTERNAL",
		},
		{
			name:       "bad key",
			query:      logs,
			header:     "Authorization: bad",
			wantStatus: 401,
			wantType:   jsonType,
			want:       "UNAUTHENTICATED",
		},
		{
			name:       "other origin",
			method:     "GET",
			query:      logs,
			header:     "Origin: https://other.example",
			wantStatus: 403,
			wantType:   jsonType,
			want:       "FORBIDDEN",
		},
		{
			name:       "other site",
			method:     "GET",
			query:      logs,
			header:     "Sec-Fetch-Site: cross-site",
			wantStatus: 403,
			wantType:   jsonType,
			want:       "FORBIDDEN",
		},
		{
			name:       "allowed origin",
			method:     "GET",
			query:      logs,
			header:     "Origin: https://ops.example",
			wantStatus: 200,
			wantType:   eventsType,
			want:       piece,
		},
		{
			name:       "invalid id",
			query:      liveNodes,
			header:     "Last-Event-ID: 7",
			wantStatus: 200,
			wantType:   eventsType,
			want:       `"field":"Last-Event-ID"`,
		},
		{
			name:       "id of another history",
			query:      liveNodes,
			header:     "Last-Event-ID: " + cursorAt(7),
			wantStatus: 200,
			wantType:   eventsType,
			want:       "COMPACTED",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			header := map[string]string{"Accept": eventsType}
			if name, value, ok := strings.Cut(tc.header, ": "); ok {
				header[name] = value
			}
			target, request := "/", fmt.Sprintf(`{"query":%q}`, tc.query)
			if tc.method == http.MethodGet {
				target, request = "/?query="+url.QueryEscape(tc.query), ""
			}
			response, body := f.exchange(cmp.Or(tc.method, http.MethodPost), target, request, header)
			mediaType := response.Header.Get("Content-Type")
			complete := strings.HasSuffix(body, "\n\nevent: complete\ndata:\n\n")
			if response.StatusCode != tc.wantStatus || !strings.HasPrefix(mediaType, tc.wantType) ||
				!strings.Contains(body, tc.want) || complete != (tc.wantType == eventsType) {
				t.Errorf("%d %s\n%s", response.StatusCode, mediaType, body)
			}
		})
	}
	preflight, _ := f.exchange("OPTIONS", "/", "", map[string]string{"Origin": "https://ops.example"})
	if allowed := preflight.Header.Get("Access-Control-Allow-Headers"); !strings.Contains(allowed, "Last-Event-ID") {
		t.Errorf("a page may only send %s", allowed)
	}
	f.awaitNoStreams()
}

// An event stream and a WebSocket with the same subscription share one execution of a change. The id of a change is its
// cursor, and a present object has no id.
func TestEvents_ShareTheExecutionOfWebSockets(t *testing.T) {
	f := newFixture(t, transport.Options{})
	c, s := f.connect(), f.stream(nodeChanges)
	c.watch("w", map[string]any{"initial": false})
	c.event()
	for range 2 {
		if e := s.Expect("PRESENT"); e.ID != "" {
			t.Errorf("a client could resume in the middle of the present state: %+v", e)
		}
	}
	s.Expect("SYNCED")
	before := f.handler.Stats().Executions
	f.change(1)
	if e := s.Expect(`"labels":{"zone":"a"}}}}}`); e.ID != *c.event().event.Cursor {
		t.Errorf("the id is not the cursor: %+v", e)
	}
	if n := f.handler.Stats().Executions - before; n != 1 {
		t.Errorf("%d executions", n)
	}
}

// A client that repeats its request with Last-Event-ID gets each change once and in order, although the cursor in its
// query is outdated and most changes are no longer in memory.
func TestEvents_ResumeWithoutGapOrDuplicate(t *testing.T) {
	f := newFixture(t, transport.Options{})
	f.change(600)
	query := fmt.Sprintf(`subscription { nodeChanges(since: %q) { type revision } }`, cursorAt(1))
	s := f.stream(query)
	for revision := 2; revision <= 1000; revision++ {
		if e := s.Await("CHANGE"); !strings.Contains(e.Data, fmt.Sprintf(`"revision":%d}`, revision)) {
			t.Fatalf("got %+v instead of %d", e, revision)
		}
		if revision%50 == 0 {
			s.Close()
			f.change(11)
			s = f.stream(query, "Last-Event-ID", s.LastID)
			f.change(11)
		}
	}
	s.Close()
	f.awaitNoStreams()
}

// ServiceLogs sends three pieces. Each appends its number to the place that it follows.
func (subscriptions) ServiceLogs(
	ctx context.Context, _ string, after *string, _ *int, _ *bool,
) (<-chan *model.LogPiece, error) {
	return transport.Produce(ctx, func(_ context.Context, yield func(*model.LogPiece) error) (err error) {
		for n, place := int64(1), *after; n <= 3 && err == nil; n++ {
			place += fmt.Sprint(n)
			err = yield(&model.LogPiece{Offset: n, Place: place})
		}
		return err
	}), nil
}

// For a log, the id of each event is its position, and Last-Event-ID replaces the argument after. A later request
// without that header uses the argument again.
func TestEvents_ResumeALog(t *testing.T) {
	f := newFixture(t, transport.Options{PositionOf: func(e any) string { return e.(*model.LogPiece).Place }})
	const query = `subscription { l: serviceLogs(id: "s", after: "a") { offset } ...End }
		fragment End on Subscription { l: serviceLogs(id: "s", after: "a") { end } }`
	for _, tc := range []struct{ lastEventID, wantAfter string }{
		{lastEventID: "", wantAfter: "a"},
		{lastEventID: "b", wantAfter: "b"},
		{lastEventID: "", wantAfter: "a"},
	} {
		s := f.stream(query, "Last-Event-ID", tc.lastEventID)
		for n := 1; n <= 3; n++ {
			if e := s.Expect(fmt.Sprintf(`{"l":{"offset":%d,"end":false}}`, n)); e.ID != tc.wantAfter+"123"[:n] {
				t.Errorf("after %q: %+v", tc.lastEventID, e)
			}
		}
		s.ExpectComplete()
	}
}

// Event streams and WebSockets count against the same limits. A stream beyond a limit gets LIMIT, and is accepted once
// another has closed.
func TestEvents_ShareTheLimitsOfWebSockets(t *testing.T) {
	for wantStatus, limits := range map[int]transport.Limits{
		http.StatusServiceUnavailable: {Connections: 2},
		http.StatusTooManyRequests:    {ConnectionsPerPrincipal: 2},
		http.StatusOK:                 {Streams: 2}, // the error is an event of the stream
	} {
		t.Run(fmt.Sprint(wantStatus), func(t *testing.T) {
			f := newFixture(t, transport.Options{Limits: limits})
			c, s := f.connect(), f.stream(liveNodes)
			c.watch("w", nil)
			c.event()
			s.Expect("SYNCED")
			refused := f.stream(liveNodes).Response
			body, _ := io.ReadAll(refused.Body)
			if refused.StatusCode != wantStatus || !strings.Contains(string(body), "LIMIT") {
				t.Errorf("%d %s", refused.StatusCode, body)
			}
			s.Close()
			within(t, "there is room", func() bool { return f.handler.Stats().Connections == 1 })
			f.stream(liveNodes).Expect("SYNCED")
		})
	}
}

// An event stream ends with UNAUTHENTICATED when its key is revoked or expires, while the stream of another key goes
// on.
func TestEvents_EndWithTheirKey(t *testing.T) {
	var revoked atomic.Bool
	f := newFixture(t, transport.Options{
		Admitted: func(p model.Principal) bool { return p.Name != "ann" || !revoked.Load() },
		Authenticate: func(ctx context.Context, r *http.Request, _ map[string]any) (model.Principal, error) {
			p, err := authenticateHeader(ctx, r, nil)
			if p.Name == "brief" {
				p.Expires = time.Now().Add(50 * time.Millisecond)
			}
			return p, err
		},
	})
	ann, bob := f.stream(liveNodes, "Authorization", "ann"), f.stream(liveNodes, "Authorization", "bob")
	ann.Expect("SYNCED")
	bob.Expect("SYNCED")
	revoked.Store(true)
	f.handler.Expel()
	f.change(1)
	bob.Expect("CHANGE")
	ann.Expect("UNAUTHENTICATED")
	ann.ExpectComplete()
	f.stream(liveNodes, "Authorization", "ann").Expect("revoked") // as if just after its authentication
	brief := f.stream(endlessLargeLog(), "Authorization", "brief")
	brief.Await("UNAUTHENTICATED", "expired")
	brief.ExpectComplete()
}

// If a client reads nothing of an endless event stream, the server closes that stream as stalled, after at most 1 MiB
// was produced.
func TestEvents_AClientThatReadsNothing(t *testing.T) {
	t.Parallel()
	f := newFixtureWithSockets(t, transport.Options{WriteStall: time.Second}, noTimeout)
	f.stream(endlessLargeLog())
	f.awaitNoStreams()
	if made := f.produced.Load() * 64 << 10; made > 1<<20 || f.handler.Stats().Stalled != 1 {
		t.Errorf("%d bytes were produced; %+v", made, f.handler.Stats())
	}
}

// An event stream without events, and one that is read slowly, both stay open for longer than the read and write
// timeouts of the HTTP server.
func TestEvents_QuietAndSlowClientsOutliveTheTimeouts(t *testing.T) {
	t.Parallel()
	const timeout = 3 * time.Second
	f := newFixtureWithSockets(t, transport.Options{Ping: timeout / 100, Silence: timeout, WriteStall: timeout}, timeout)
	quiet, slow := f.stream(liveNodes), f.stream(endlessLargeLog())
	quiet.Expect("SYNCED")
	for n, begun := 1, time.Now(); time.Since(begun) < timeout*5/4; n++ {
		if _, err := quiet.NextOrComment(); err != nil {
			t.Fatal(err)
		}
		slow.Expect(fmt.Sprintf(`"offset":%d,`, n))
	}
	f.change(1)
	quiet.Await("CHANGE")
	if s := f.handler.Stats(); s.Connections != 2 {
		t.Errorf("%+v", s)
	}
}

// A shutdown breaks event streams off without the event complete, so that their clients reconnect. A blocked stream
// ends too, and a new one gets the status 503.
func TestEvents_ShutdownInterruptsThem(t *testing.T) {
	f := newFixtureWithSockets(t, transport.Options{WriteStall: time.Hour, Silence: time.Hour}, noTimeout)
	s := f.stream(liveNodes)
	s.Expect("SYNCED")
	f.stream(endlessLargeLog())
	last := int64(0)
	within(t, "the second stream is blocked", func() bool {
		before := last
		last = f.produced.Load()
		return last > 0 && last == before
	})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- f.handler.Shutdown(ctx) }()
	if e, err := s.Next(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a client would not reconnect after %+v, %v", e, err)
	}
	cancel()
	<-ended
	f.awaitNoStreams()
	if status := f.stream(liveNodes).Response.StatusCode; status != http.StatusServiceUnavailable {
		t.Errorf("a new stream gets %d", status)
	}
}

// flushCounter counts how often a handler sends what it has written.
type flushCounter struct {
	http.ResponseWriter
	flushes *atomic.Int64
}

func (c flushCounter) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c flushCounter) FlushError() error {
	c.flushes.Add(1)
	return http.NewResponseController(c.ResponseWriter).Flush()
}

// The events of one commit share a write, because each write costs a system call and wakes the client.
func TestEvents_OfOneCommitShareAWrite(t *testing.T) {
	const changes = 5
	var flushes atomic.Int64
	f := newFixture(t, transport.Options{})
	f.server.Close()
	f.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.handler.ServeHTTP(flushCounter{w, &flushes}, r)
	}))
	s := f.stream(`subscription { nodeChanges(initial: false) { type revision } }`)
	s.Expect("SYNCED")
	before := flushes.Load()

	f.change(changes)

	for range changes {
		s.Expect("CHANGE")
	}
	if writes := flushes.Load() - before; writes != 1 {
		t.Errorf("%d events took %d writes, want 1", changes, writes)
	}
	s.Close()
	f.awaitNoStreams()
}
