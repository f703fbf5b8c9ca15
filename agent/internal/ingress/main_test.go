package ingress_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/ingress"
	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestMain runs each test in its own process and namespaces. The test binary is also the ingress.
func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "shim" {
		if err := ingress.Run(context.Background(), os.Args[3]); err != nil {
			log.Fatal(err)
		}
		return
	}
	tier.Default(tier.Full, tier.Root)
	os.Exit(isolate.Run(m, isolate.Options{}))
}

const host = "shop.internal"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("not in time:", what)
		}
	}
}

// node plays the agent of a cluster with one app.
type node struct {
	*ingress.Client
	t         testing.TB
	host      ingress.Host
	settings  ingress.Settings
	site      *routing.Site
	names     directory.Directory
	stopAgent func()

	mu       sync.Mutex
	pids     []int
	thread   int // of the client
	status   ingress.Status
	answered int64 // with 2xx
}

func newSite(t testing.TB, name, app string) *routing.Site {
	chain, key := testcert.New(t, name)
	return &routing.Site{Name: name, Chain: chain, Key: key, Routes: []routing.Route{{App: app, LogKey: "access"}}}
}

func newNode(t testing.TB, replica http.HandlerFunc) *node {
	dir := t.TempDir()
	n := &node{t: t, site: newSite(t, host, "app-0")}
	n.settings = ingress.Settings{HTTPPort: 80, HTTPSPort: 443, Directory: dir + "/directory", Node: "uid"}
	n.host = ingress.Host{Dir: dir + "/ingress", Start: n.startProcess, Release: func() {}, Logs: applog.Store{Dir: dir + "/logs"}}
	n.replaceReplica(replica)
	t.Cleanup(func() {
		n.stopAgent()
		n.Stop()
	})
	return n
}

// replaceReplica changes the stored directory.
func (n *node) replaceReplica(handler http.HandlerFunc) *directory.Update {
	server := httptest.NewServer(handler)
	n.t.Cleanup(server.Close)
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	u := &directory.Update{Members: []*directory.Member{
		{ID: "i-0", App: "app-0", Address: at.Addr(), Port: int(at.Port()), State: directory.Published},
	}}
	n.names.Apply(u)
	must(0, (&directory.Journal{Path: n.settings.Directory, Owner: "uid"}).Store(&n.names, u, false))
	return u
}

// startAgent returns after the first status. Without sites, it uses the stored ones.
func (n *node) startAgent(program string, sites ...*routing.Site) {
	n.host.Program = program
	n.status = ingress.Status{}
	n.Client = ingress.NewClient(n.host, slog.New(slog.NewTextHandler(n.t.Output(), nil)))
	n.LoadRoutes(n.settings.Node)
	if sites != nil {
		n.ApplyRoutes(&routing.Update{Sites: sites})
	}
	ctx, cancel := context.WithCancel(context.Background())
	must(0, n.ApplyDirectory(ctx, "uid", n.names.Snapshot()))
	var running sync.WaitGroup
	running.Go(func() {
		_ = thread.Run(func() error { // so that the benchmark can read its CPU time
			n.thread = unix.Gettid()
			n.Run(ctx, func() ingress.Settings { return n.settings }, n.observe)
			return nil
		})
	})
	n.stopAgent = func() {
		cancel()
		running.Wait()
	}
	n.await("a status", func() bool { return n.status.Table != nil })
}

func (n *node) observe(s ingress.Status) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.status = s
	for _, r := range s.Requests {
		n.answered += r.Statuses[1]
	}
}

// await tests a condition with the lock.
func (n *node) await(what string, holds func() bool) {
	n.t.Helper()
	until(n.t, what, func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return holds()
	})
}

func (n *node) startProcess(context.Context) (*os.Process, error) {
	cmd := exec.Command(n.host.Program, "shim", "ingress", n.host.Dir)
	cmd.Stderr = os.Stderr
	cmd.Env = []string{} // as on a node, it inherits no GOGC
	must(0, cmd.Start())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pids = append(n.pids, cmd.Process.Pid)
	return cmd.Process, nil
}

// processField returns a line of /proc/PID/status, or "".
func processField(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(text), "\n"+name+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Join(strings.Fields(line), " ")
}

func hasEnded(pid int) bool {
	threads := processField(pid, "Threads")
	return threads == "" || threads == "1" && processField(pid, "State") == "Z (zombie)"
}

func newTransport(site *routing.Site, address string) *http.Transport {
	return &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: testcert.Pool(site.Chain)},
		DialContext:         func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", address) },
		MaxIdleConnsPerHost: 64,
	}
}

// bodyOf returns the body of a response, or the error.
func bodyOf(r *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}
