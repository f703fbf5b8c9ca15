package e2e_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const firstWeb, secondWeb, outsideDatabase = "127.0.0.11", "127.0.0.12", "127.0.0.13"

// outsideShop is a PostgreSQL and two web servers that muster only checks, behind nginx.
type outsideShop struct {
	*bareServer
	watched   sync.Map     // whether each address should get traffic, according to a watcher of health
	withdrawn atomic.Int64 // entries that have left the feed
	token     atomic.Value // that the web servers ask of a check
}

func TestExternal_BehindNginx(t *testing.T) {
	s := &outsideShop{bareServer: newBareServer(t)}
	s.watch()
	s.rotateToken("first")
	stopFirst := s.startWeb(firstWeb)
	s.startWeb(secondWeb)
	for _, address := range []string{firstWeb, secondWeb} {
		s.muster("service", "register", "web", "--address", address, "--port", "8080", "--wait",
			"--check", "kind=http,path=/health,interval=1s,fail-after=3,secret-header.Authorization=token",
			"--register", "cluster=main,protocol=http")
	}
	stopDatabase := s.startDatabase()
	s.startNginx()
	s.agreeOn(outsideDatabase, firstWeb, secondWeb)
	s.useReleasedCommands()

	s.rotateToken("second")
	stopFirst()
	s.agreeOn(outsideDatabase, secondWeb)
	s.muster("service", "maintenance", "web@"+secondWeb, "--reason", "new disk")
	s.agreeOn(outsideDatabase)
	s.startWeb(firstWeb)
	s.agreeOn(outsideDatabase, firstWeb)

	s.muster("backup", "create", s.dir+"/backup")
	check(t, os.Chmod(s.dir+"/backup", 0o644))
	s.interruptServer(func() {})
	s.interruptServer(func() {
		check(t, os.RemoveAll(s.data))
		check(t, s.unprivileged(s.dir+"/muster", "backup", "restore", s.dir+"/backup", "--data-dir", s.data).Run())
	})
	if count := s.withdrawn.Load(); count != 2 {
		t.Errorf("%d entries were withdrawn, want those of the stop and of the maintenance", count)
	}

	s.muster("service", "maintenance", "web@"+secondWeb, "--end")
	stopDatabase()
	s.agreeOn("", firstWeb, secondWeb)
	until(t, "pg_isready is quoted", func() bool { return strings.Contains(s.muster("service", "show", "db"), "no response") })
	until(t, "the outage is listed", func() bool { return strings.Contains(s.muster("service", "uptime", "db"), "not yet") })
	if history := s.muster("service", "uptime", "web"); !strings.Contains(history, "not observed:") {
		t.Errorf("the history lacks the restart and the restore:\n%s", history)
	}
}

func (s *outsideShop) watch() {
	s.followServices(func(service *client.Service) {
		s.watched.Store(service.Address, service.Severity == model.SeverityOK)
	})
	s.follow(func(ctx context.Context) error {
		return s.api.WatchRegistrations(ctx, nil, client.WatchOptions{StartOver: true}, func(e client.Event) error {
			if e.Left {
				s.withdrawn.Add(1)
			}
			return nil
		})
	})
}

func (s *outsideShop) rotateToken(value string) {
	_, err := s.api.SetSecret(s.t.Context(), model.SetSecretInput{Name: "token", Value: []byte(value)})
	check(s.t, err)
	s.token.Store(value)
}

func (s *outsideShop) startWeb(address string) (stop func()) {
	return serveAt(s.t, address+":8080", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" && r.Header.Get("Authorization") != s.token.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, address)
	})
}

// startDatabase registers a file with a wrong port, and then applies the corrected file.
func (s *outsideShop) startDatabase() (stop func()) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(found) == 0 {
		s.t.Fatal("PostgreSQL is not installed")
	}
	programs, file := found[0], s.dir+"/db.yaml"
	check(s.t, s.unprivileged(programs+"/initdb", "--no-sync", "-A", "trust", "-U", "postgres", "db").Run())
	stop = s.background(s.unprivileged(programs+"/postgres", "-D", "db", "-h", outsideDatabase, "-k", s.dir))
	const description = "{name: db, address: %s, port: %d, checks: [{kind: tcp, interval: 1s, failAfter: 2}, {kind: ttl, interval: 30s}]}"
	for k, verb := range []string{"register", "update"} {
		check(s.t, os.WriteFile(file, fmt.Appendf(nil, description, outsideDatabase, 5431+k), 0o644))
		s.muster("service", verb, "-f", file)
	}
	s.background(exec.Command("muster", "service", "check", "db", "ttl", "--every", "3s", "--",
		programs+"/pg_isready", "-h", outsideDatabase, "-U", "postgres"))
	return stop
}

func (s *outsideShop) startNginx() {
	const configuration = `daemon off; error_log %[1]s/nginx.log; pid %[1]s/nginx.pid; events {}
http {
	access_log off; client_body_temp_path %[1]s/t1; proxy_temp_path %[1]s/t2; fastcgi_temp_path %[1]s/t3;
	uwsgi_temp_path %[1]s/t4; scgi_temp_path %[1]s/t5;
	include %[1]s/upstreams.conf;
	server { listen 127.0.0.1:8000; location / { proxy_pass http://web; proxy_next_upstream off; } }
}`
	path := s.dir + "/nginx.conf"
	check(s.t, os.WriteFile(path, fmt.Appendf(nil, configuration, s.dir), 0o644))
	check(s.t, os.WriteFile(s.dir+"/upstreams.conf", []byte("upstream web { server 127.0.0.1:9 down; }"), 0o644))
	s.background(exec.Command("nginx", "-c", path))
	until(s.t, "nginx answers", func() bool { status, _ := fetchOnce("http://127.0.0.1:8000"); return status != 0 })
	s.background(exec.Command("muster", "render", "-t", "../../../examples/templates/nginx.tmpl", "-o", s.dir+"/upstreams.conf",
		"--check", "nginx -t -c "+path, "--reload", "nginx -s reload -c "+path, "--allow-empty", "--watch", "--quiet", "100ms"))
}

func (s *outsideShop) useReleasedCommands() {
	released := releasedProgram(s.t, lastRelease)
	says(s.t, command(s.t, released, "service", "list"), "db", "web", "HEALTHY")
	says(s.t, command(s.t, released, "service", "show", "db"), "accepting connections")
	s.muster("service", "register", "spare", "--address", "127.0.0.14")
	says(s.t, command(s.t, released, "service", "remove", "spare", "--wait"), "REMOVED")
}

// interruptServer stops the server, starts it again, and waits until each check of the working services has run there.
func (s *outsideShop) interruptServer(meanwhile func()) {
	before := s.entries()
	s.stop()
	meanwhile()
	started := time.Now()
	s.start()
	for _, name := range []model.ServiceID{"db", "web@" + firstWeb} {
		until(s.t, "the checks run again", func() bool {
			if got := s.visit(); !slices.Equal(got, []string{firstWeb}) {
				s.t.Fatalf("visitors get %v after the server's start", got)
			}
			service, err := s.api.Service(s.t.Context(), name)
			isOld := func(result model.CheckResult) bool { return result.At == nil || result.At.Before(started) }
			return err == nil && !slices.ContainsFunc(service.CheckResults, isOld)
		})
	}
	s.agreeOn(outsideDatabase, firstWeb)
	if after := s.entries(); after != before { // a watcher that starts over could miss a short withdrawal
		s.t.Errorf("the entries were\n%sand are\n%s", before, after)
	}
}

// entries lists the feed with the times of registration.
func (s *outsideShop) entries() (text string) {
	found, err := s.api.Registrations(s.t.Context(), model.RegistrationFilter{}, false)
	check(s.t, err)
	for _, entry := range found.Entries {
		text += fmt.Sprintln(entry.Address, entry.RegisteredAt)
	}
	return text
}

// agreeOn waits until the watcher, DNS and visitors all have these addresses. database may be empty.
func (s *outsideShop) agreeOn(database string, webs ...string) {
	s.t.Helper()
	const format = "watcher %v, DNS %v, visitors %v"
	all := slices.Concat(webs, strings.Fields(database))
	if len(webs) == 0 {
		webs = []string{"502"}
	}
	got, want := "", fmt.Sprintf(format, all, all, webs)
	agrees := poll(func() bool {
		watched := slices.DeleteFunc([]string{firstWeb, secondWeb, outsideDatabase}, func(address string) bool {
			works, _ := s.watched.Load(address)
			return works != true
		})
		got = fmt.Sprintf(format, watched, slices.Concat(s.resolve("web.main"), s.resolve("db.main")), s.visit())
		return got == want
	})
	if !agrees {
		s.t.Fatalf("got %s\nwant %s\n%s", got, want, s.muster("service", "list"))
	}
}

func (s *outsideShop) resolve(name string) []string {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, bareDNS)
	}}
	addresses, _ := resolver.LookupHost(s.t.Context(), name+".feed.internal.")
	slices.Sort(addresses)
	return addresses
}

// visit returns the addresses that answer some requests to nginx, and the statuses of those that fail.
func (s *outsideShop) visit() []string {
	answers := map[string]bool{}
	for range 6 {
		status, body := fetchOnce("http://127.0.0.1:8000")
		if status != http.StatusOK {
			body = fmt.Sprint(status)
		}
		answers[body] = true
	}
	return slices.Sorted(maps.Keys(answers))
}
