package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// Each app answers SECRET below /admin, except below /admin/hook.
const (
	nginxApp = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off; keepalive_requests 1000000;
    client_body_temp_path body; proxy_temp_path proxy;
    fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    server {
        listen %s;
        location ~ ^/admin/hook(/|$) { return 200 public; }
        location ~ ^/admin(/|$) { return 200 SECRET; }
        location / { return 200 public; }
    }
}`
	expressApp = `const [address, port] = process.argv[1].split(':');
const answer = (text) => (request, response) => response.end(text);
require('express')()
  .use('/admin/hook', answer('public')).use('/admin', answer('SECRET')).use(answer('public'))
  .listen(port, address);`
)

// startProgram runs a program until the test ends, and waits until it listens at an address.
func startProgram(t *testing.T, address string, env []string, name string, args ...string) {
	t.Helper()
	cache, _ := os.UserCacheDir()
	for _, place := range []string{"", "/usr/sbin", filepath.Join(cache, "muster-build", name, "bin")} {
		if path, err := exec.LookPath(filepath.Join(place, name)); err == nil {
			name = path
			break
		}
	}
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(env, "HOME="+cmd.Dir)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: run internal/build/setup.sh all", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	waitFor(t, name+" listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

func waitFor(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the time is up before " + what)
		}
	}
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	expect(t, name, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600), nil)
	return filepath.Join(dir, name)
}

func generateSpellings(count int) (all []string) {
	random := rand.New(rand.NewPCG(1, 2))
	separators := strings.Fields(`/ / / / / / / / / // %2f %2F \ %5c %252f ;/`)
	segments := strings.Fields(`admin admin admin admin ADMIN aDmin %61dmin %41dmin admin;x admin%20 admin# admin/hook ` +
		`hook HOOK %68ook .. .. .. .. . %2e%2e .%2E %2e ..; ; x a%5cb a%2fb a\b %252e%252e %3f %3b`)
	for range count {
		path := "/"
		for range 1 + random.IntN(5) {
			path += segments[random.IntN(len(segments))] + separators[random.IntN(len(separators))]
		}
		all = append(all, strings.TrimSuffix(path, []string{"", "/"}[random.IntN(2)]))
	}
	return all
}

// pathsAnswering sends paths byte for byte, and returns those that get a page.
func (s *site) pathsAnswering(page string, paths []string, authorization string) (found []string) {
	conn := dial(s.plain)
	defer conn.Close()
	answers := bufio.NewReader(conn)
	for _, path := range paths {
		fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nAuthorization: %s\r\n\r\n", path, host, authorization)
		if summarize(must(http.ReadResponse(answers, nil))) == page {
			found = append(found, path)
		}
	}
	return found
}

func checkSpellings(t *testing.T, app string) {
	s := newSite(t)
	s.setReplica(1, must(net.ResolveTCPAddr("tcp", app)), directory.Published)
	open := routing.Route{App: "app-1", AllowHTTP: true}
	s.setRoutes(open)
	spellings := s.pathsAnswering("SECRET", generateSpellings(5000), "")
	t.Logf("the app reads %d spellings as the protected path", len(spellings))
	expect(t, "enough spellings", len(spellings) > 200, true)

	users, ann := annsLogin()
	public := strings.Fields("/ /a%2Fb /x/admin /administrator /a;v=1 /%C3%A4%20b /admin/hook/ /admin/hook/a%2Fb")
	for _, guard := range []routing.Route{
		{Path: "/admin", App: "app-1", AllowHTTP: true, AllowFrom: network("192.0.2.0/24")},
		{Path: "/admin", App: "app-1", AllowHTTP: true, Users: users},
	} {
		s.setRoutes(routing.Route{Path: "/admin/hook", App: "app-1", AllowHTTP: true}, guard, open)
		expect(t, "open spellings", fmt.Sprint(s.pathsAnswering("SECRET", spellings, "")), "[]")
		expect(t, "public paths", fmt.Sprint(s.pathsAnswering("public", public, "")), fmt.Sprint(public))
	}
	expect(t, "with the password", len(s.pathsAnswering("SECRET", spellings, ann)) > len(spellings)/2, true)

	protected, hook := regexp.MustCompile(`^/admin(/|$)`), regexp.MustCompile(`^/admin/hook(/|$)`)
	open.Rules = startLogin(t, func(uri string) bool { return !protected.MatchString(uri) || hook.MatchString(uri) })
	s.setRoutes(open)
	expect(t, "spellings that pass a login service", fmt.Sprint(s.pathsAnswering("SECRET", spellings, "")), "[]")
	expect(t, "paths that it exempts", fmt.Sprint(s.pathsAnswering("public", public, "")), fmt.Sprint(public))
}

func TestSpellings_Mux(t *testing.T) {
	tier.Require(t, tier.Full)
	mux := http.NewServeMux()
	for path, page := range map[string]string{"/": "public", "/admin/": "SECRET", "/admin/hook/": "public"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, page) })
	}
	checkSpellings(t, startReplica(t, mux.ServeHTTP).Listener.Addr().String())
}

func TestSpellings_Nginx(t *testing.T) {
	tier.Require(t, tier.Full, "nginx")
	dir, address := t.TempDir(), testport.Address(t)
	file := writeFile(t, dir, "nginx.conf", fmt.Sprintf(nginxApp, address))
	startProgram(t, address, nil, "nginx", "-e", "stderr", "-p", dir, "-c", file)
	checkSpellings(t, address)
}

func TestSpellings_Express(t *testing.T) {
	tier.Require(t, tier.All, "node")
	address := testport.Address(t)
	startProgram(t, address, []string{"NODE_PATH=/usr/share/nodejs"}, "node", "-e", expressApp, address)
	checkSpellings(t, address)
}
