package transport_test

import (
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
	flood      = `subscription { instanceLogs(id: "flood") { offset text } }`
)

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

func TestEvents_Exchanges(t *testing.T) {
	const (
		version = `{ serverInfo { version } }`
		logs    = `subscription { instanceLogs(id: "ends 1") { offset } }`
		piece   = `data: {"data":{"instanceLogs":{"offset":1}}}`
		both    = eventsType + ", " + jsonType + ";q=0.5"
	)
	f := newFixture(t, transport.Options{Origins: []string{"https://ops.example"}, Authenticate: authenticateHeader})
	for _, tc := range []struct {
		name, method, query, header string
		status                      int
		mediaType, want             string
	}{
		{"subscription", "POST", logs, "", 200, eventsType, piece},
		{"subscription by GET", "GET", logs, "", 200, eventsType, piece},
		{"subscription with both types", "POST", logs, "Accept: " + both, 200, eventsType, piece},
		{"subscription with any type", "POST", logs, "Accept: */*", 200, jsonType, "Accept: text/event-stream"},
		{"weight of zero", "POST", logs, "Accept: " + eventsType + ";q=0", 406, jsonType, "INVALID"},
		{"query", "POST", version, "", 200, eventsType, `data: {"data":{"serverInfo"`},
		{"query with both types", "POST", version, "Accept: " + both, 200, jsonType, "1.2.3"},
		{"mutation by GET", "GET", "mutation { __typename }", "", 405, jsonType, "needs POST"},
		{"invalid document", "POST", "subscription { nope }", "", 200, eventsType, "INVALID"},
		{"large document", "POST", logs + strings.Repeat(" ", 70<<10), "", 429, jsonType, "LIMIT"},
		{"failing resolver", "POST", strings.Replace(logs, "ends", "fails", 1), "", 200, eventsType, "UNAVAILABLE"},
		{"panic", "POST", strings.Replace(logs, "ends", "shatters", 1), "", 200, eventsType, "INTERNAL"},
		{"bad key", "POST", logs, "Authorization: bad", 401, jsonType, "UNAUTHENTICATED"},
		{"other origin", "GET", logs, "Origin: https://other.example", 403, jsonType, "FORBIDDEN"},
		{"other site", "GET", logs, "Sec-Fetch-Site: cross-site", 403, jsonType, "FORBIDDEN"},
		{"allowed origin", "GET", logs, "Origin: https://ops.example", 200, eventsType, piece},
		{"invalid id", "POST", liveNodes, "Last-Event-ID: 7", 200, eventsType, `"field":"Last-Event-ID"`},
		{"id of another history", "POST", liveNodes, "Last-Event-ID: " + cursorAt(7), 200, eventsType, "COMPACTED"},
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
			response, body := f.exchange(tc.method, target, request, header)
			mediaType := response.Header.Get("Content-Type")
			complete := strings.HasSuffix(body, "\n\nevent: complete\ndata:\n\n")
			if response.StatusCode != tc.status || !strings.HasPrefix(mediaType, tc.mediaType) ||
				!strings.Contains(body, tc.want) || complete != (tc.mediaType == eventsType) {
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

// The client repeats its request, whose own cursor is outdated. Most changes are no longer in memory.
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

func TestEvents_ResumeALog(t *testing.T) {
	f := newFixture(t, transport.Options{PositionOf: func(e any) string { return e.(*model.LogPiece).Place }})
	const query = `subscription { l: serviceLogs(id: "s", after: "a") { offset } ...End }
		fragment End on Subscription { l: serviceLogs(id: "s", after: "a") { end } }`
	for _, tc := range []struct{ last, after string }{{"", "a"}, {"b", "b"}, {"", "a"}} {
		s := f.stream(query, "Last-Event-ID", tc.last)
		for n := 1; n <= 3; n++ {
			if e := s.Expect(fmt.Sprintf(`{"l":{"offset":%d,"end":false}}`, n)); e.ID != tc.after+"123"[:n] {
				t.Errorf("after %q: %+v", tc.last, e)
			}
		}
		s.ExpectComplete()
	}
}

func TestEvents_ShareTheLimitsOfWebSockets(t *testing.T) {
	for status, limits := range map[int]transport.Limits{
		503: {Connections: 2}, 429: {ConnectionsPerPrincipal: 2}, 200: {Streams: 2},
	} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			f := newFixture(t, transport.Options{Limits: limits})
			c, s := f.connect(), f.stream(liveNodes)
			c.watch("w", nil)
			c.event()
			s.Expect("SYNCED")
			refused := f.stream(liveNodes).Response
			body, _ := io.ReadAll(refused.Body)
			if refused.StatusCode != status || !strings.Contains(string(body), "LIMIT") {
				t.Errorf("%d %s", refused.StatusCode, body)
			}
			s.Close()
			within(t, "there is room", func() bool { return f.handler.Stats().Connections == 1 })
			f.stream(liveNodes).Expect("SYNCED")
		})
	}
}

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
	brief := f.stream(flood, "Authorization", "brief")
	brief.Await("UNAUTHENTICATED", "expired")
	brief.ExpectComplete()
}

func TestEvents_AClientThatReadsNothing(t *testing.T) {
	t.Parallel()
	f := newFixtureWithSockets(t, transport.Options{WriteStall: time.Second}, 0)
	f.stream(flood)
	f.awaitNoStreams()
	if made := f.produced.Load() * 64 << 10; made > 1<<20 || f.handler.Stats().Stalled != 1 {
		t.Errorf("%d bytes were produced; %+v", made, f.handler.Stats())
	}
}

func TestEvents_QuietAndSlowClientsOutliveTheTimeouts(t *testing.T) {
	t.Parallel()
	const timeout = 3 * time.Second
	f := newFixtureWithSockets(t, transport.Options{Ping: timeout / 100, Silence: timeout, WriteStall: timeout}, timeout)
	quiet, slow := f.stream(liveNodes), f.stream(flood)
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

func TestEvents_ShutdownInterruptsThem(t *testing.T) {
	f := newFixtureWithSockets(t, transport.Options{WriteStall: time.Hour, Silence: time.Hour}, 0)
	s := f.stream(liveNodes)
	s.Expect("SYNCED")
	f.stream(flood)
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
