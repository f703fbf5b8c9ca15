package e2e_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// wholeApps is the flag with which `make proof` runs the tests of apps.
const wholeApps = "apps.whole"

// appRounds returns how many updates a test makes, and how many requests it sends at least.
func appRounds() (updates, requests int) {
	if isWhole() {
		return 20, 100_000
	}
	return 1, 200
}

// balancedDrain is the --drain-for behind load balancers. On a busy machine they can need longer than the default to
// check and load their files, so only the whole proof holds them to it. A replaced replica causes two reloads in a row,
// and each takes up to 5 s beside the other tests.
func balancedDrain() string {
	if isWhole() {
		return model.DefaultDrainFor.String()
	}
	return "20s"
}

func isWhole() bool { return flag.Lookup(wholeApps).Value.String() == "true" }

const appPassword = "hunter2-hunter2"

// appSite is a server with light hosts, on which the app prod/web runs testdata/slowapp.
type appSite struct{ *hosts }

func newAppSite(t *testing.T, lights int, options ...string) *appSite {
	t.Helper()
	s := &appSite{newHostServerFor(t, lights, options...)}
	s.startLight()
	return s.joined()
}

// joined waits for the nodes.
func (s *appSite) joined() *appSite {
	t := s.t
	for _, n := range s.nodes() {
		s.await(n, 1)
	}
	t.Cleanup(func() { // before its instances are terminated, which it would replace
		for o, err := range s.api.AllApps(context.Background(), nil) {
			if err == nil {
				_, err = s.api.RemoveApp(context.Background(), o.ID)
			}
			if err != nil {
				t.Error(err)
			}
		}
	})
	return s
}

// first deploys the first release.
func (s *appSite) first(args ...string) {
	s.t.Helper()
	program := buildWorkload(s.t, "slowapp")
	s.deploy(append([]string{
		"--upload", program, "--cpus", "0.5", "--memory", "128M", "--port", "8080", "--stable-for", "1s",
		"--check", "kind=http path=/health", "--env", "VERSION=1", "--env", "PASSWORD=" + appPassword,
	}, args...)...)
}

func (s *appSite) deploy(args ...string) {
	s.t.Helper()
	s.mustCLI(append([]string{"deploy", "prod/web", "--wait"}, args...)...)
}

// runs checks that the app consists of exactly these replicas of a release, and returns their nodes.
func (s *appSite) runs(release, replicas int) (nodes []model.NodeID) {
	s.t.Helper()
	until(s.t, "the app is RUNNING", func() bool {
		o, err := s.api.App(s.t.Context(), "prod/web")
		return err == nil && o.Status == model.AppRunning
	})
	services, err := s.api.AppServices(s.t.Context(), "prod/web")
	if err != nil || len(services) != replicas {
		s.t.Fatalf("the app has %d services, want %d: %v", len(services), replicas, err)
	}
	for k, one := range services {
		if one.Name != fmt.Sprint("web-", k+1) || one.Replica.Release != release || !healthy(one) {
			s.t.Fatalf("replica %d is not a healthy one of release %d: %+v, %+v", k+1, release, one, one.Replica)
		}
		nodes = append(nodes, one.Node.ID)
	}
	slices.Sort(nodes)
	return nodes
}

func (s *appSite) release(number int) *client.Release {
	s.t.Helper()
	releases, err := s.api.AppReleases(s.t.Context(), "prod/web")
	i := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == number })
	if i < 0 {
		s.t.Fatalf("there is no release %d: %v", number, err)
	}
	return releases[i]
}

// appLoad sends requests from the server's host. For each URL, callers keep their connection, open one for each
// request, and send slow requests.
type appLoad struct {
	t      *testing.T
	cancel context.CancelFunc
	all    sync.WaitGroup

	mu      sync.Mutex
	sent    int
	failed  []string
	answers map[string]int // such as "2 web-1"
}

func (s *appSite) load(urls ...string) *appLoad {
	ctx, cancel := context.WithCancel(s.t.Context())
	l := &appLoad{t: s.t, cancel: cancel, answers: map[string]int{}}
	for _, url := range urls {
		for k, path := range []string{"", "", "slow"} {
			transport := s.net.transport(hostServer)
			transport.DisableKeepAlives = k == 1
			caller := &proxies{get: &http.Client{Transport: transport, Timeout: 30 * time.Second}}
			l.all.Go(func() {
				defer transport.CloseIdleConnections()
				for pace := time.Tick(requestPace); ctx.Err() == nil; <-pace {
					l.note(caller.ask(url + path))
				}
			})
		}
	}
	s.t.Cleanup(func() { cancel(); l.all.Wait() })
	return l
}

func (l *appLoad) note(answer string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent++; err != nil {
		l.failed = append(l.failed, time.Now().Format("15:04:05.000 ")+err.Error())
	} else {
		l.answers[strings.TrimSpace(answer)]++
	}
}

func (l *appLoad) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent
}

// sees waits until each of these answers has come.
func (l *appLoad) sees(answers ...string) {
	l.t.Helper()
	until(l.t, fmt.Sprint("requests are answered by ", answers), func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return !slices.ContainsFunc(answers, func(a string) bool { return l.answers[a] == 0 })
	})
}

// end stops the load, checks that no request has failed, and returns the versions that have answered.
func (l *appLoad) end(what string) (versions []string) {
	l.t.Helper()
	l.cancel()
	l.all.Wait()
	l.t.Logf("%s: %d of %d requests failed", what, len(l.failed), l.sent)
	if len(l.failed) > 0 {
		l.t.Errorf("%s: requests failed: %q", what, l.failed[:min(len(l.failed), 10)])
	}
	for _, answer := range slices.Sorted(maps.Keys(l.answers)) {
		versions = append(versions, strings.Fields(answer)[0])
	}
	return slices.Compact(versions)
}
