package e2e_test

import (
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// mocked is a cluster in which all mocks pass their connections to one counter outside, which outlasts reboots.
type mocked struct {
	*journey
	mocks    []string // NAME=ADDRESS
	original sync.Map // the paths that the original has requested: /shop/CALLER/MOCK
	others   sync.Map
}

const isolationFile = "--file=testdata/isolation/compose.yaml"

func TestIsolation_NoMockHearsFromACopy(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	m := newMocked(t)
	t.Setenv("RELEASE", "1")
	m.muster("up", "-p", "shop", isolationFile, "--yes", "--wait")
	m.muster("job", "run", "shop/bill")
	m.hearsOnlyOriginal("replica", "one-shot", "job")

	m.muster("volume", "key", "create")
	m.muster("exec", "shop/web", "--", "psql", "-c", "update orders set total = 4711")
	m.muster("project", "backup", "shop")
	t.Log(m.muster("project", "copy", "shop", "try"))
	m.awaitCallsOfCopy()
	says(t, m.muster("job", "run", "try/bill"), "release 1 of try has tried all mocks")
	t.Setenv("RELEASE", "2")
	m.muster("up", "-p", "try", isolationFile, "--yes", "--wait")
	says(t, m.muster("logs", "try/migrate"), "release 2 of try has tried all mocks")
	m.hearsOnlyOriginal("replica")

	m.reboot(m.second, false)
	m.reboot(m.first, true)
	m.original.Clear()
	m.hearsOnlyOriginal("replica")
	m.awaitCallsOfCopy()
	says(t, m.muster("job", "run", "try/bill"), "release 2 of try has tried all mocks")
	m.testRestores()
	m.hearsOnlyOriginal("replica")
}

func newMocked(t *testing.T) *mocked {
	const counter = pebbleAddress + " 8099"
	const relay = "nc -ll -p 8099 -e %s nc " + counter
	m := &mocked{mocks: []string{"outside=" + pebbleAddress + ":8099"}}
	m.journey = newJourney(t, func(j *journey) {
		for _, host := range []*machine{j.first, j.second} {
			command(t, "cp", "/bin/busybox", host.Dir+"/var-tmp")
			host.beforeStart = "systemd-run /var/tmp/busybox " + fmt.Sprintf(relay, "/var/tmp/busybox")
			for kind, port := range map[string]int{"node": 8099, "port": 8080, "host": 80} {
				m.mocks = append(m.mocks, fmt.Sprintf("%s-%s=%s:%d", kind, host.name, addressOf(host.number), port))
			}
		}
	})
	m.serveCounter()
	for _, image := range []string{"postgres", "toolbox"} {
		m.muster("image", "import", image, stackLayout(t, image))
	}
	m.muster("deploy", "open/mock", "--image", "toolbox", "--port", "8099", "--check", "none", "--stable-for", "0s",
		"--wait", "--", "sh", "-c", fmt.Sprintf(relay, "busybox"))
	// Also by its address, because a copy does not even resolve the name.
	resolved := m.muster("exec", "open/mock", "--", "nslookup", "-type=a", "mock.open.internal")
	address := regexp.MustCompile(`Name:.*\s+Address: *([0-9.]+)`).FindStringSubmatch(resolved)[1]
	m.mocks = append(m.mocks, "open-address="+address+":8099", "open-name=mock.open.internal:8099")
	t.Setenv("MOCKS", strings.Join(m.mocks, " "))
	t.Setenv("COUNTER", counter)
	return m
}

func (m *mocked) serveCounter() {
	new(pebble).plugInto(m.t, m.net)
	listener, err := net.Listen("tcp", pebbleAddress+":8099")
	check(m.t, err)
	counter := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/shop/") {
			m.original.Store(r.URL.Path, true)
		} else if r.URL.Path != "/" { // a probe of the ingress
			m.others.Store(r.URL.Path, true)
		}
	})}
	go func() { _ = counter.Serve(listener) }()
	m.t.Cleanup(func() { _ = counter.Close() })
}

// hearsOnlyOriginal waits until some callers of the original have reached each mock anew.
func (m *mocked) hearsOnlyOriginal(callers ...string) {
	m.t.Helper()
	for _, caller := range callers {
		for _, mock := range append([]string{"bridge"}, m.mocks...) {
			path, _, _ := strings.Cut("/shop/"+caller+"/"+mock, "=")
			until(m.t, path+" is requested", func() bool {
				_, requested := m.original.LoadAndDelete(path)
				return requested
			})
		}
	}
	for path := range m.others.Range {
		m.t.Errorf("a copy has requested %s", path)
	}
	m.t.Log("all mocks have heard from the original:", callers)
}

// awaitCallsOfCopy waits until the copy has read its database and tried all mocks, from both machines.
func (m *mocked) awaitCallsOfCopy() {
	m.t.Helper()
	const script = `psql -Atc "table orders"; for round in 1 2; do rm -f /tmp/tried; until test -e /tmp/tried; do sleep 1; done; done`
	for _, replica := range []string{"1", "2"} {
		var out string
		var err error
		if !poll(func() bool {
			out, err = m.try("exec", "try/web", "--replica", replica, "--", "sh", "-ec", script)
			return err == nil && strings.Contains(out, "4711")
		}) {
			why, _ := m.try("why", "try/web", "--to", "db:5432")
			m.t.Fatalf("replica %s of the copy does not call: %v: %s%s", replica, err, out, why)
		}
	}
	if hosts := m.hostsOf("try/web"); !slices.Contains(hosts, m.first) || !slices.Contains(hosts, m.second) {
		m.t.Error("the copy does not run on both machines")
	}
}

// testRestores has a backup fail its test with which the database runs, and its client does not.
func (m *mocked) testRestores() {
	said := m.muster("volume", "verify", "shop.data")
	m.t.Log(said)
	if !strings.Contains(said, "restorable") || strings.Contains(said, "files only") {
		m.t.Error("the apps have not passed")
	}
	m.muster("exec", "shop/web", "--", "psql", "-c", "alter table orders rename to lost")
	m.muster("project", "backup", "shop")
	m.muster("exec", "shop/web", "--", "psql", "-c", "alter table lost rename to orders")
	m.refused("does not run with the restored data: report", "volume", "verify", "shop.data")
	for _, host := range []*machine{m.first, m.second} {
		until(m.t, "the temporary volumes are gone", func() bool {
			return !strings.Contains(host.Run(m.t, "sh", "-c", "echo /var/lib/muster/volumes/*"), "-job-")
		})
	}
}
