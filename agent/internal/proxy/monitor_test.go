package proxy_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestCheckHosts_FollowsTheReplicas(t *testing.T) {
	var broken atomic.Bool
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.UserAgent() == "muster-check" {
			expect(t, "the probe", r.Host+r.RequestURI+r.Header.Get("Cookie"), host+"/api/")
		}
		if broken.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	route := routing.Route{App: "app-1", Path: "/api"}
	s.setRoutes(route)
	now := time.Now()
	check := func() string {
		outages := s.CheckHosts(now)
		var found []string
		for _, o := range outages {
			found = append(found, fmt.Sprint(o.Host, " ", o.App, " ", o.Fault, " ", o.Status))
		}
		return fmt.Sprint(found)
	}
	await := func(want string) {
		t.Helper()
		deadline := time.Now().Add(time.Minute)
		for tick := time.Tick(time.Millisecond); check() != want; <-tick {
			now = now.Add(time.Second)
			if time.Now().After(deadline) {
				t.Fatalf("got %v, want %s", check(), want)
			}
		}
	}
	fail := func() {
		t.Helper()
		broken.Store(true)
		for range 2 {
			expect(t, "a request", s.get(home+"/api/pay?all", "Cookie", "secret"), "500")
		}
		await("[shop.internal/api app-1 {errors app-1-1 false 0} 500]")
	}
	fail()
	broken.Store(false)
	await("[]")

	fail()
	s.setRoutes(route)
	s.setReplica(1, s.closedPort(), directory.Published)
	await("[shop.internal/api app-1 {no-connection app-1-1 false 0} 0]")
	s.setReplica(1, s.closedPort(), directory.Down)
	await("[shop.internal/api app-1 {no-replica  false 0} 0]")
	route.Stopped = true
	s.setRoutes(route)
	await("[]")
}

func TestRecords_CountAHungRequestAsAServerError(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Hang") == "in the body" {
			_ = http.NewResponseController(w).Flush()
		}
		if r.Header.Get("Hang") != "" {
			<-r.Context().Done()
		}
	})
	var counts [5]int64
	awaitRecords := func(want int64) {
		waitFor(t, "the requests are counted", func() bool {
			s.CheckHosts(time.Now())
			for _, r := range s.TakeRecords() {
				for class, n := range r.Statuses {
					counts[class] += n
				}
			}
			return counts[1]+counts[3]+counts[4] == want
		})
	}
	s.get(home + "/a")
	awaitRecords(1)
	var visitors sync.WaitGroup
	defer visitors.Wait()
	for _, where := range []string{"before the header", "in the body"} {
		visitors.Go(func() {
			r := must(http.NewRequestWithContext(t.Context(), http.MethodGet, home+"/a", nil))
			r.Header.Set("Hang", where)
			if response, err := (&http.Client{Transport: s.transport, Timeout: 8 * time.Second}).Do(r); err == nil {
				_, _ = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
		})
	}
	awaitRecords(3)
	expect(t, "the statuses", counts, [5]int64{1: 1, 4: 2})
}

func TestRequest_GoesToTheTargetOfEachRelease(t *testing.T) {
	s := newSite(t)
	says := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
	}
	old, fresh := startReplica(t, says("old")), httptest.NewTLSServer(says("new"))
	defer fresh.Close()
	portOf := func(s *httptest.Server) int { return s.Listener.Addr().(*net.TCPAddr).Port }
	setRelease := func(release int, state directory.State) {
		s.ApplyDirectory(&directory.Update{Members: []*directory.Member{{
			ID: fmt.Sprint("i-", release), App: "app-1", Number: 1, Release: release,
			Address: netip.MustParseAddr("127.0.0.1"), State: state,
		}}})
	}
	answers := func() string { return fmt.Sprint(map[string]bool{s.get(home): true, s.get(home): true}) }
	route := routing.Route{App: "app-1", Port: portOf(old)}
	s.setRoutes(route)
	setRelease(1, directory.Published)
	route.Targets = map[int]routing.Target{2: {Port: portOf(fresh), Protocol: routing.HTTPS}}
	s.setRoutes(route)
	expect(t, "at the start", answers(), "map[old:true]")
	setRelease(2, directory.Published)
	expect(t, "with both", answers(), "map[new:true old:true]")
	setRelease(1, directory.Down)
	s.setRoutes(routing.Route{App: "app-1", Port: portOf(fresh), Protocol: routing.HTTPS})
	expect(t, "at the end", answers(), "map[new:true]")
}
