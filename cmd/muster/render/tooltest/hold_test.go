package tooltest_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

func (s *site) startService(name string) *backend {
	started := newBackend(s.t)
	started.Service = name
	s.register(started.RegisterInput)
	return started
}

func (s *site) deregister(backends ...*backend) {
	s.t.Helper()
	for _, b := range backends {
		_, err := s.api.Deregister(s.t.Context(), model.DeregisterInput{
			Cluster: b.Cluster, Protocol: b.Protocol, Service: b.Service, Address: b.Address, Port: b.Port,
		})
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// statusAt returns the status of a request on a new connection, or 0 without an answer.
func statusAt(address string) int {
	visitor := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := visitor.Get("http://" + address)
	if err != nil {
		return 0
	}
	_ = answer.Body.Close()
	return answer.StatusCode
}

func (b *backend) awaitRequest(t *testing.T, address string) {
	t.Helper()
	eventually(t, b.Service+" is served at "+address, func() bool {
		return statusAt(address) == http.StatusOK && b.served.Load() > 0
	})
}

// readReleasedTemplate returns an example of 0.7.0, set to the cluster of the present ones.
func readReleasedTemplate(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/0.7.0/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), `"prod"`, `"main"`)
}

func TestNginx_FollowsWhileAServiceIsStopped(t *testing.T) {
	t.Parallel()
	released := filepath.Join(t.TempDir(), "nginx.tmpl")
	if err := os.WriteFile(released, []byte(readReleasedTemplate(t, "nginx.tmpl")), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, template, flag string
		exitCode             int
	}{
		{"the template of 0.7.0", released, "--allow-empty=false", exit.CheckFailed},
		{"without a check", released, "--check=", exit.ReloadFailed},
		{"a strict guard", released, "--max-shrink=10", exit.OK},
		{"the example", example("nginx.tmpl"), "--allow-empty", exit.CheckFailed},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := serve(t)
			web, blog := s.startService("web"), s.startService("blog")
			address := s.startNginx("location /blog { proxy_pass http://blog; }")
			nginx := "nginx -c " + s.dir + "/nginx.conf"
			render := []string{"render", "-t", test.template, "-o", s.dir + "/upstreams.conf", "--reload", nginx + " -s reload", test.flag}
			if test.flag != "--check=" {
				render = append(render, "--check", nginx+" -t")
			}
			s.muster(exit.OK, render...)
			web.awaitRequest(t, address)

			s.deregister(web, blog)
			web = s.startService("web")
			s.muster(test.exitCode, render...)
			web.awaitRequest(t, address)
			eventually(t, "the removed blog gets no requests", func() bool {
				return statusAt(address+"/blog") == http.StatusBadGateway
			})

			blog = s.startService("blog")
			s.muster(exit.OK, render...)
			blog.awaitRequest(t, address+"/blog")
		})
	}
}

// haproxyBlog is a second backend for the example.
const haproxyBlog = `
backend blog
{{- range registrations "main" "http" "blog" "*" }}
    server {{ .Address }}_{{ .Port }} {{ .HostPort }}
{{- end }}
`

func TestHAProxy_FollowsWhileAServiceIsStopped(t *testing.T) {
	t.Parallel()
	s := serve(t)
	released := readReleasedTemplate(t, "haproxy.tmpl")
	address := testport.Address(t)
	template, config := filepath.Join(s.dir, "haproxy.tmpl"), filepath.Join(s.dir, "haproxy.cfg")
	text := strings.NewReplacer("127.0.0.1:8080", address, "maxconn 10000", "maxconn 100").Replace(released)
	if err := os.WriteFile(template, []byte(text+haproxyBlog), 0o644); err != nil {
		t.Fatal(err)
	}
	web := []*backend{s.startService("web"), s.startService("web"), s.startService("web")}
	blog := s.startService("blog")
	render := []string{"render", "-t", template, "-o", config, "--check", "haproxy -c -f {}"}
	s.muster(exit.OK, render...)
	first := startHAProxy(t, "-f", config)
	web[0].awaitRequest(t, address)

	// The blog has no entry left, and web is replaced by a single one.
	s.deregister(append(web, blog)...)
	replacement := s.startService("web")
	s.muster(exit.OK, render...)
	startHAProxy(t, "-f", config, "-sf", fmt.Sprint(first.Pid))
	replacement.awaitRequest(t, address)
}

func startHAProxy(t *testing.T, args ...string) *os.Process {
	t.Helper()
	haproxy := exec.Command("haproxy", args...)
	haproxy.Stderr = t.Output()
	if err := haproxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = haproxy.Process.Signal(syscall.SIGTERM)
		_ = haproxy.Wait()
	})
	return haproxy.Process
}
