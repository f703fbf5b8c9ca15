package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// closedPort returns an address that refuses connections, and that no other test can take: a client's end.
func (s *site) closedPort() net.Addr {
	conn := dial(s.plain)
	s.t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr()
}

func TestRequest_WaitsForAReplica(t *testing.T) {
	s := newSite(t)
	dead := s.closedPort()
	s.setReplica(1, dead, directory.Published)
	answer := make(chan string, 1)
	go func() { answer <- s.post(home) }()
	for tick := time.Tick(time.Millisecond); len(s.CheckBackends())+len(answer) == 0; {
		<-tick
	}
	expect(t, "left out", strings.Join(s.CheckBackends(), " "), dead.String())
	s.setRoutes(routing.Route{App: "app-1", Protocol: routing.H2C})
	s.setReplica(2, startReplica(t, echo).Listener.Addr(), directory.Published)
	expect(t, "the held request", <-answer, "/+body")
}

func TestRequest_IsRepeatedOnlyIfSafe(t *testing.T) {
	var received atomic.Int32
	crash := func(http.ResponseWriter, *http.Request) {
		received.Add(1)
		panic(http.ErrAbortHandler)
	}
	s := newSite(t, crash, crash)
	expect(t, "POST", s.post(home), "502")
	expect(t, "its copies", received.Swap(0), 1)
	expect(t, "GET", s.get(home), "502")
	expect(t, "its copies", received.Swap(0), 3)
	s.setReplica(3, startReplica(t, echo).Listener.Addr(), directory.Published)
	for range 6 {
		expect(t, "GET with one good replica", s.get(home), "/")
	}
}

func TestHolding_HasLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSiteOn(t, newPipes(), newPipes())
		s.setRoutes(routing.Route{App: "app-1", AllowHTTP: true})
		timed := func() string {
			began := time.Now()
			return fmt.Sprint(s.get("http://"+host), " ", time.Since(began).Round(time.Second))
		}
		answers := make(chan string)
		go func() { answers <- timed() }()
		time.Sleep(58 * time.Second)
		for range 1002 {
			go func() { answers <- timed() }()
		}
		counts := map[string]int{}
		for range 1003 {
			counts[<-answers]++
		}
		expect(t, "answers", fmt.Sprint(counts), "map[503 0s:3 503 1m0s:1 503 2s:999]")
		expect(t, "later in the outage", timed(), "503 0s")
	})
}

func TestSilentClients_AreDisconnected(t *testing.T) {
	const start = "POST / HTTP/1.1\r\nHost: shop.internal\r\n"
	for name, c := range map[string]struct {
		text          string
		secure, reads bool
		after         time.Duration
	}{
		"half a handshake": {"\x16\x03", true, true, 10 * time.Second},
		"half a header":    {start, false, true, 10 * time.Second},
		"half a body":      {start + "Content-Length: 9\r\n\r\nhalf", false, true, time.Minute},
		"reads no answer":  {start + "\r\n", false, false, time.Minute},
		"idle":             {start + "\r\n", false, true, 2 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSiteOn(t, newPipes(), newPipes())
			conn := dial(map[bool]net.Listener{false: s.plain, true: s.secure}[c.secure])
			defer conn.Close()
			must(io.WriteString(conn, c.text))
			if c.reads {
				go io.Copy(io.Discard, conn)
			}
			time.Sleep(c.after - time.Second)
			expect(t, name+", before the limit", s.Connections(), 1)
			time.Sleep(2 * time.Second)
			expect(t, name+", after the limit", s.Connections(), 0)
		})
	}
}

func TestHugeHeader(t *testing.T) {
	s := newSite(t, echo)
	expect(t, "60 kB", s.get(home, "Cookie", strings.Repeat("x", 60_000)), "/")
	expect(t, "80 kB", s.sendText("GET / HTTP/1.1\r\nCookie: " + strings.Repeat("x", 80_000))[9:12], "431")
}

func TestEventStream_FlowsUntilTheLastReplicaIsWithdrawn(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintln(w, "data: 1")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	events := bufio.NewReader(s.open(home, nil).Body)
	expect(t, "the event", must(events.ReadString('\n')), "data: 1\n")
	s.ApplyDirectory(&directory.Update{GoneMembers: []string{"i-1"}})
	_, err := events.ReadByte()
	expect(t, "the end", err, io.ErrUnexpectedEOF)
}

func TestWebSocket_EndsAfterTheLastReplicaIsWithdrawn(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := newSite(t, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := w.(http.Hijacker).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(io.Discard, conn)
	})
	socket := s.open(home, nil, "Connection", "Upgrade", "Upgrade", "websocket")
	s.ApplyDirectory(&directory.Update{GoneMembers: []string{"i-1"}})
	expect(t, "the end", summarize(socket), "101")
}

func TestLongRequest_EndsIfItKeepsTheLastReplicaFromStopping(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := newSite(t)
	arrived := make(chan struct{})
	old := startReplica(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		close(arrived)
		select {
		case <-r.Context().Done():
		case <-time.After(50 * time.Second):
		}
	})
	next := startReplica(t, echo)
	s.setReplica(1, old.Listener.Addr(), directory.Published)
	long, held := make(chan string, 1), make(chan string, 1)
	go func() { long <- s.post(home) }()
	<-arrived
	s.ApplyDirectory(&directory.Update{GoneMembers: []string{"i-1"}})
	go func() { held <- s.post(home) }()
	time.Sleep(5500 * time.Millisecond)
	expect(t, "answers while the replica drains", len(long), 0)
	expect(t, "its graceful stop", old.Config.Shutdown(t.Context()), nil)
	s.setReplica(2, next.Listener.Addr(), directory.Published)
	expect(t, "the long request", <-long, "502")
	expect(t, "the held request", <-held, "/+body")
}
