package e2e_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// balancedSite has three servers, some web servers, and each load balancer of the examples in front of them.
type balancedSite struct {
	*bareServer
	servers   map[string]*exec.Cmd
	balancers map[string]string // their addresses, by name
	requests  int
}

// balancedWeb is a web server with the name web. No load balancer repeats a request that it has answered with 500, so
// only discovery protects visitors from a broken one.
type balancedWeb struct {
	address  string
	isBroken atomic.Bool
	stop     func()
}

func TestLoadBalancers_FollowTheExamples(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "nginx", "haproxy", "traefik", "dnsmasq", "unbound", "prometheus")
	s := &balancedSite{bareServer: &bareServer{t: t, dir: t.TempDir()}, balancers: map[string]string{}}
	s.servers = s.startThreeServers()
	var webs []*balancedWeb
	for number := range 4 {
		webs = append(webs, s.registerWeb(fmt.Sprint("127.0.0.", 11+number)))
	}
	s.startRenderedBalancers()
	s.startResolvingBalancers()
	s.startPrometheus()
	s.awaitServedBy(webs...)

	// The last server refuses queries, and then none answers. Each phase outlasts the 30 s of HAProxy's defaults.
	s.killServers("s1", "s2")
	s.wantServedFor(40*time.Second, webs...)
	s.killServers("s3")
	s.wantServedFor(20*time.Second, webs...)
	webs[3].stop() // muster cannot withdraw it now, so the load balancers must try another
	s.wantServedFor(20*time.Second, webs[:3]...)
	s.restartServers()
	until(t, "the dead web server has left the feed", func() bool {
		listed, err := exec.Command("muster", "registration", "query").Output()
		return err == nil && !strings.Contains(string(listed), webs[3].address)
	})
	s.wantServedFor(15*time.Second, webs[:3]...)

	webs[1].isBroken.Store(true)
	webs[2].isBroken.Store(true)
	s.awaitServedBy(webs[0])
	s.wantServedFor(30*time.Second, webs[0]) // meanwhile Prometheus asks for its targets again
	if got, want := s.queryInstances("up == 0"), addressesOfWebs(webs[1:]); !slices.Equal(got, want) {
		t.Errorf("up == 0 finds %v, want %v", got, want)
	}
	if series := s.queryInstances("count_over_time(up[1h])"); len(series) != len(webs) {
		t.Errorf("Prometheus has the series %v, want one for each target", series)
	}
	t.Logf("%d requests, none of which failed", s.requests)

	s.muster("registration", "add", "main", "http", "web", "127.0.0.20") // it has no port
	webs[0].isBroken.Store(true)
	until(t, "Traefik has no server", func() bool { return visitDomain(s.balancers["Traefik"]) == "503" })
}

func (s *balancedSite) registerWeb(address string) *balancedWeb {
	web := &balancedWeb{address: address}
	web.stop = serveAt(s.t, address+":8000", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case web.isBroken.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/metrics":
			_, _ = io.WriteString(w, "visits_total 1\n")
		default:
			_, _ = io.WriteString(w, address)
		}
	})
	s.muster("service", "register", "web", "--address", address, "--port", "8000", "--wait",
		"--check", "kind=http,interval=1s,fail-after=3",
		"--register", "cluster=main,protocol=http,annotation.prometheus.io/scrape=true")
	return web
}

func (s *balancedSite) killServers(names ...string) {
	for _, name := range names {
		check(s.t, s.servers[name].Process.Kill())
	}
}

func (s *balancedSite) restartServers() {
	for _, killed := range s.servers {
		next := exec.Command(killed.Path, killed.Args[1:]...)
		next.Env = killed.Env
		s.background(next)
	}
}

// visitDomain returns the page that a load balancer has for the domain of the examples, or else what went wrong.
func visitDomain(address string) string {
	request, _ := http.NewRequest(http.MethodGet, "http://"+address, nil)
	request.Host = "www.example.com"
	visitor := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := visitor.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Sprint(response.StatusCode)
	}
	page, _ := io.ReadAll(response.Body)
	return string(page)
}

func addressesOfWebs(webs []*balancedWeb) (addresses []string) {
	for _, web := range webs {
		addresses = append(addresses, web.address)
	}
	return addresses
}

// awaitServedBy waits until the answers of each load balancer come from exactly these web servers.
func (s *balancedSite) awaitServedBy(webs ...*balancedWeb) {
	s.t.Helper()
	began, want := time.Now(), addressesOfWebs(webs)
	waiting := map[string][]string{} // the last answers
	for name := range s.balancers {
		waiting[name] = nil
	}
	isDone := poll(func() bool {
		for name := range waiting {
			answers := map[string]bool{}
			for range 30 {
				answers[visitDomain(s.balancers[name])] = true
			}
			waiting[name] = slices.Sorted(maps.Keys(answers))
			if slices.Equal(waiting[name], want) {
				s.t.Logf("%s uses %v after %s", name, want, time.Since(began).Round(time.Second))
				delete(waiting, name)
			}
		}
		return len(waiting) == 0
	})
	if !isDone {
		s.t.Fatalf("visitors get %v, want %v", waiting, want)
	}
}

// wantServedFor sends requests to all load balancers for a time. One of these web servers must answer each.
func (s *balancedSite) wantServedFor(span time.Duration, webs ...*balancedWeb) {
	s.t.Helper()
	began, want := time.Now(), addressesOfWebs(webs)
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for time.Since(began) < span {
		for name, address := range s.balancers {
			s.requests++
			if got := visitDomain(address); !slices.Contains(want, got) {
				s.t.Fatalf("after %s, %s answers %q, want one of %v", time.Since(began), name, got, want)
			}
		}
		<-pace.C
	}
}
