package cli_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/internal/test/terminaltest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server"
)

// monitor is a real server without nodes, and the environment of commands that call it.
type monitor struct {
	t   *testing.T
	env map[string]string
}

func startMonitor(t *testing.T) *monitor { return startMonitorWith(t, func(*server.Options) {}) }

func startMonitorWith(t *testing.T, change func(*server.Options)) *monitor {
	dir := t.TempDir()
	options := server.Options{
		DataDir:         dir,
		Listen:          "127.0.0.1:0",
		Logger:          slog.New(slog.DiscardHandler),
		DefaultRegistry: "none",
	}
	change(&options)
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	s, err := server.Open(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if key, _ := os.ReadFile(server.AdminKeyFile(dir)); len(key) > 0 {
			return &monitor{t, map[string]string{"MUSTER_SERVER": s.URL(), "MUSTER_KEY": strings.TrimSpace(string(key))}}
		}
	}
	t.Fatal("the server has written no key")
	return nil
}

// muster runs a command that must end with a code and print all parts, except those that begin with "not ".
func (m *monitor) muster(code int, line string, parts ...string) string {
	m.t.Helper()
	got, out, said := run(m.env, strings.Fields(line)...)
	m.expect(line, got, code, said+out, parts)
	return out
}

// answering runs a command on a terminal, on which a person types one answer.
func (m *monitor) answering(answer string, code int, line string, parts ...string) {
	m.t.Helper()
	screen, keys, read := terminaltest.Open(m.t, 500)
	if _, err := keys.WriteString(answer + "\n"); err != nil {
		m.t.Fatal(err)
	}
	got := cli.Main(m.t.Context(), strings.Fields(line), cli.Std{
		Program: "muster", In: screen, Out: screen, Err: screen,
		LookupEnv: func(name string) (string, bool) { value, ok := m.env[name]; return value, ok },
	})
	m.expect(line, got, code, read(), parts)
}

func (m *monitor) expect(line string, code, wantCode int, output string, parts []string) {
	m.t.Helper()
	if code != wantCode {
		m.t.Fatalf("muster %s ended with %d, want %d:\n%s", line, code, wantCode, output)
	}
	for _, part := range parts {
		text, isAbsent := strings.CutPrefix(part, "not ")
		if strings.Contains(strings.Join(strings.Fields(output), " "), text) == isAbsent {
			m.t.Errorf("muster %s: want %s in:\n%s", line, part, output)
		}
	}
}

func (m *monitor) asRegistrar() *monitor {
	words := strings.Fields(m.muster(exit.OK, "key create job --role registrar"))
	return &monitor{m.t, map[string]string{"MUSTER_SERVER": m.env["MUSTER_SERVER"], "MUSTER_KEY": words[len(words)-1]}}
}

// applying returns the command that applies a file with some items.
func (m *monitor) applying(items ...string) string {
	name := filepath.Join(m.t.TempDir(), "services.yaml")
	if err := os.WriteFile(name, []byte("- "+strings.Join(items, "\n- ")), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return "service register -f " + name + " --replace"
}

// listenLocally returns the port of a web server on loopback.
func listenLocally(t *testing.T) string {
	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(site.Close)
	return site.URL[strings.LastIndex(site.URL, ":")+1:]
}

func TestServiceUpdate_KeepsOrNamesTheKeysOfACheck(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, "service register api http://127.0.0.1:"+listenLocally(t)+"/health --check body=fine", "not published")
	m.muster(exit.OK, "service update api --check interval=3s", "not replaces")
	m.muster(exit.OK, "service show api -o json", `"path": "/health"`, `"body": "fine"`, `"interval": "3s"`, `"timeout": "3s"`)
	m.muster(exit.Usage, "service update api --check interval=4s --check kind=tcp", "kind is missing")
	m.muster(exit.Usage, "service update api --check none --check interval=4s", "kind is missing")
	m.muster(exit.NotFound, "service update absent --check interval=4s")

	m.answering("n", exit.Conflict, "service update api --check kind=http,interval=3s",
		"replaces the check kind=http,interval=3s,path=/health,body=…", "not fine")
	m.muster(exit.OK, "service show api -o json", `"body": "fine"`)
	m.answering("y", exit.OK, "service update api --check kind=http,interval=3s,path=/health", "body=…", "Continue?")
	m.answering("n", exit.OK, "service update api --check kind=http,interval=3s --yes", "path=/health", "not Continue?")
	m.muster(exit.Conflict, "service update api --check kind=http", "replaces the check kind=http,interval=3s", "--yes")
	m.muster(exit.OK, "service update api --check kind=http --yes")
	m.answering("n", exit.OK, "service update api --check kind=tcp --check kind=http", "not replaces", "not Continue?")
	m.muster(exit.OK, "service update api --check kind=tcp --yes")
	m.muster(exit.OK, "service update api --check kind=http", "replaces the check kind=tcp")

	job := m.asRegistrar()
	job.muster(exit.OK, "service register backup --address 127.0.0.1 --check kind=ttl,name=ran")
	_, _, said := run(job.env, "service", "update", "backup", "--check", "interval=26h")
	m.expect("service update", exit.OK, exit.OK, said, []string{"this key cannot read the checks of backup"})
	job.muster(exit.OK, "service update backup --check kind=ttl,name=ran,interval=26h")
	m.muster(exit.OK, "service update backup --check name=done", "renamed the check ran to done")
}

func TestServiceCheck_TakesAnyExitCode(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, "service register backup --address 127.0.0.1 --check kind=ttl,name=ran,interval=25h")
	for code, status := range []string{"OK", "WARNING", "CRITICAL", "UNKNOWN", "CRITICAL"} {
		m.muster(exit.OK, fmt.Sprint("service check backup ran ", code))
		m.muster(exit.OK, "service show backup", "ran "+status)
	}
	m.muster(exit.OK, "service check backup ran 255")
	m.muster(exit.OK, "service show backup", "ran CRITICAL", "exit code 255")
	m.muster(exit.OK, "service check backup ran 137 --message killed")
	m.muster(exit.OK, "service show backup", "killed", "not exit code")
	m.muster(exit.Usage, "service check backup ran 256", "0 to 255")
}

func TestServiceRegister_PrunesOnlyWhatAFileHasMoved(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	const job = "{name: backup, address: 127.0.0.%d, checks: [&nightly {kind: ttl, interval: 25h}]}"
	const twin = "{name: dump, address: 127.0.0.1, checks: [*nightly]}"
	m.muster(exit.OK, m.applying(fmt.Sprintf(job, 1), twin))
	m.muster(exit.OK, "service register backup --address 127.0.0.9 --check kind=ttl --remove-after 1h")
	moved := m.applying(fmt.Sprintf(job, 2))
	m.muster(exit.Usage, strings.TrimSuffix(moved, " --replace")+" --prune", "--prune needs a file and --replace")
	m.muster(exit.OK, moved, "backup@127.0.0.1 is not in the file, and stays registered: remove it with --replace --prune")

	refused := m.applying(fmt.Sprintf(job, 2), "{name: other, nodeId: absent}")
	m.muster(exit.NotFound, refused+" --prune", "--prune has removed nothing")
	_, _, said := run(m.asRegistrar().env, strings.Fields(moved+" --prune")...)
	m.expect(moved, exit.OK, exit.OK, said, []string{"--prune has to list services"})

	m.muster(exit.OK, moved+" --prune", "removed backup@127.0.0.1 (svc-1)")
	m.muster(exit.OK, "service list", "not svc-1", "svc-2 dump", "svc-3 backup", "svc-4 backup")
	m.muster(exit.OK, moved+" --prune", "not removed")
}

func TestServiceRegister_PrunesAPublishedServiceOnlyForASuccessor(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	const checked = "{name: db, address: 127.0.0.1, port: %s, checks: [{kind: tcp}]}"
	m.muster(exit.OK, m.applying(fmt.Sprintf(checked, listenLocally(t)))+" --wait")

	unreported := m.applying("{name: db, address: 127.0.0.2, port: 1, checks: [{kind: ttl, interval: 1m}]}")
	m.muster(exit.Conflict, unreported+pruneAtOnce, "kept db@127.0.0.1", "db@127.0.0.2:1 is UNKNOWN")
	m.muster(exit.OK, "service list", "ADDRESS FEED", "(external) yes", "127.0.0.2:1 (external) no")
	unpublished := m.applying("{name: db, address: 127.0.0.3}")
	m.muster(exit.Conflict, unpublished+" --prune", "has kept 1",
		"no db of the file publishes db as tcp in the cluster main; if that is intended, run muster service remove svc-1")

	m.muster(exit.OK, m.applying(fmt.Sprintf(checked, listenLocally(t)))+" --prune", "(external) yes", "removed db@127.0.0.1")
	m.muster(exit.OK, "service list", "not svc-1", "not svc-2", "not svc-3", "svc-4 db RUNNING HEALTHY")
}

// backend returns an item named web that is healthy once its check has been reported.
func backend(host, port int, cluster string) string {
	return fmt.Sprintf("{name: web, address: 127.0.0.%d, port: %d, checks: [{name: up, kind: ttl, interval: 10m}], "+
		"registerWhenStable: [{cluster: %s, protocol: http}]}", host, port, cluster)
}

const pruneAtOnce = " --prune --wait --wait-timeout 1ms"

func TestServiceRegister_PrunesOnlyWhenAllItemsOfANameWork(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	staging := backend(9, 80, "staging")
	m.muster(exit.OK, m.applying(staging, backend(1, 80, "main"), backend(2, 80, "main")))
	for _, id := range []string{"svc-1", "svc-2", "svc-3"} {
		m.muster(exit.OK, "service check "+id+" up ok")
	}
	m.muster(exit.Conflict, m.applying(staging)+" --prune", "no web of the file publishes web as http in the cluster main")

	moved := m.applying(staging, backend(1, 81, "main"), backend(2, 81, "main"))
	m.muster(exit.Conflict, moved+pruneAtOnce, "has kept 2", "web@127.0.0.1:81 is UNKNOWN")
	m.muster(exit.OK, "service check svc-4 up ok")
	m.muster(exit.Conflict, moved+pruneAtOnce, "has kept 2", "web@127.0.0.2:81 is UNKNOWN")

	m.muster(exit.OK, "service maintenance svc-4")
	m.muster(exit.OK, "service maintenance svc-5")
	m.muster(exit.Conflict, moved+" --prune", "has kept 2")
	m.muster(exit.OK, "service maintenance svc-4 --end")
	m.muster(exit.OK, moved+" --prune", "removed web@127.0.0.1:80", "removed web@127.0.0.2:80")
}

// Load balancers read NATS, so they don't know a successor that the server cannot publish there.
func TestServiceRegister_PrunesNothingWhileNATSIsUnreachable(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	refusesConnections := httptest.NewServer(nil)
	refusesConnections.Close()
	m := startMonitorWith(t, func(o *server.Options) {
		o.Feed = server.FeedOptions{Publish: "jetstream", URL: "nats://" + refusesConnections.Listener.Addr().String()}
	})
	m.muster(exit.OK, m.applying(backend(1, 80, "main"), backend(2, 80, "main")))
	m.muster(exit.OK, "service check svc-1 up ok")
	m.muster(exit.OK, "service check svc-2 up ok")

	m.muster(exit.Conflict, m.applying(backend(2, 80, "main"))+pruneAtOnce, "kept web@127.0.0.1:80", "cannot reach NATS")
}

func TestServiceRegister_PrunesNoFailureAway(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	jobAt := func(host int) string {
		return m.applying(fmt.Sprintf("{name: backup, address: 127.0.0.%d, checks: [{kind: ttl, interval: 25h}]}", host))
	}
	m.muster(exit.OK, jobAt(1))
	m.muster(exit.OK, "service check backup ttl ok")
	m.muster(exit.OK, jobAt(9)+" --prune", "moved backup@127.0.0.1 (svc-1) to 127.0.0.9", "not UNKNOWN")
	m.muster(exit.OK, "service check backup ttl critical")
	m.muster(exit.OK, jobAt(2)+" --prune", "moved backup@127.0.0.9 (svc-1) to 127.0.0.2", "UNHEALTHY", "not svc-2")

	m.muster(exit.OK, jobAt(3)) // without --prune, so that both services exist
	m.muster(exit.Conflict, jobAt(3)+pruneAtOnce, "kept backup@127.0.0.2 (svc-1), because backup@127.0.0.3 is UNKNOWN")
	m.muster(exit.OK, "service check svc-2 ttl ok")
	m.muster(exit.OK, jobAt(3)+" --prune", "removed backup@127.0.0.2")
}

func TestServiceRegister_PrunesNoMaintenanceAway(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	m.muster(exit.OK, m.applying(backend(1, 80, "main"), backend(2, 80, "main")))
	m.muster(exit.OK, "service check svc-2 up ok")
	m.muster(exit.OK, "service maintenance svc-1 --reason disk")
	moved := m.applying(backend(1, 81, "main"), backend(2, 81, "main"))
	m.muster(exit.Conflict, moved+pruneAtOnce, "moved web@127.0.0.1:80 (svc-1) to 127.0.0.1:81", "svc-1 stays in maintenance",
		"kept web@127.0.0.2:80")
	m.muster(exit.OK, "service show svc-1 -o json", `"reason": "disk"`, `"port": 81`)

	m.muster(exit.OK, "service check svc-3 up ok")
	reduced := m.applying(backend(2, 81, "main"))
	m.muster(exit.OK, reduced+" --prune", "removed web@127.0.0.1:81", "svc-1 was in maintenance")
}

// interrupted returns a client of the same server that calls act once, just before it sends an operation for the nth time.
func (m *monitor) interrupted(operation string, nth int32, act func()) *monitor {
	target, err := url.Parse(m.env["MUSTER_SERVER"])
	if err != nil {
		m.t.Fatal(err)
	}
	var seen atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte(`"operationName":"`+operation+`"`)) && seen.Add(1) == nth {
			act()
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	m.t.Cleanup(proxy.Close)
	return &monitor{m.t, map[string]string{"MUSTER_SERVER": proxy.URL, "MUSTER_KEY": m.env["MUSTER_KEY"]}}
}

func TestServiceRegister_PrunesNothingThatAnotherCommandApplies(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const stopped = "another command has just moved or removed"
	for name, c := range map[string]struct {
		older, newer []int // the hosts of the two files
		operation    string
		nth          int32
		want         []string // in the list of services
	}{
		"moved back":     {[]int{1}, []int{2}, "ListServices", 2, []string{"127.0.0.1", "not 127.0.0.2"}},
		"removed":        {[]int{1, 2}, []int{3, 4}, "ServiceByID", 1, []string{"127.0.0.1", "127.0.0.2", "not 127.0.0.3"}},
		"in that moment": {[]int{1, 2}, []int{3, 4}, "RemoveService", 1, []string{"127.0.0.3", "127.0.0.4"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := startMonitor(t)
			jobsAt := func(hosts []int) string {
				var items []string
				for _, host := range hosts {
					items = append(items, fmt.Sprintf("{name: job, address: 127.0.0.%d, checks: [{kind: ttl, interval: 25h}]}", host))
				}
				return m.applying(items...) + " --prune"
			}
			older := jobsAt(c.older)
			m.muster(exit.OK, older)
			applyOlder := func() { run(m.env, strings.Fields(older)...) }
			m.interrupted(c.operation, c.nth, applyOlder).muster(exit.Conflict, jobsAt(c.newer), stopped)
			m.muster(exit.OK, "service list", c.want...)
		})
	}
}

func TestServiceRegister_CallsAnUnchangedDNSCheckUnchanged(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	const item = "{name: ns, url: 'http://127.0.0.1:%s/', checks: [{}, {kind: dns, query: %s, initialDelay: 1h}]}"
	port := listenLocally(t)
	m.muster(exit.OK, m.applying(fmt.Sprintf(item, port, "a.example")))
	m.muster(exit.OK, m.applying(fmt.Sprintf(item, port, "a.example")), "not changed")
	m.muster(exit.OK, m.applying(fmt.Sprintf(item, port, "b.example")), "changed the checks of ns")
}

func TestServiceRegister_AsksBeforeItPrunesAServiceThatAppsUse(t *testing.T) {
	var mutations atomic.Int32
	m := &monitor{t, map[string]string{"MUSTER_SERVER": serveUsedService(t, &mutations), "MUSTER_KEY": someKey}}
	moved := m.applying("{name: db, address: 127.0.0.2}", "{name: db, address: 127.0.0.3}") + " --prune"
	m.answering("n", exit.Conflict, moved, "db is used by shop/web", "kept db@127.0.0.1")
	if got := mutations.Load(); got != 2 {
		t.Errorf("got %d mutations, want only the registrations", got)
	}
	m.answering("y", exit.OK, moved, "Continue?", "removed db@127.0.0.1")
	m.answering("n", exit.OK, moved+" --yes", "db is used by shop/web", "not Continue?", "removed db@127.0.0.1")
}

func TestInstanceList_NamesASilentNode(t *testing.T) {
	const reason = "its node n1 is UNHEALTHY: no heartbeat for 31s"
	const instance = `{"id": "i-1", "status": "RUNNING", "severity": "CRITICAL", "reason": "` + reason + `"}`
	data := map[string]string{"ListInstances": `{"instances": {"edges": [{"node": ` + instance + `}], "pageInfo": {}}}`}
	if _, out, said := answers(t, data, "instance", "list"); !strings.Contains(out, reason) {
		t.Errorf("it printed %q and said %q, want %q", out, said, reason)
	}
}
