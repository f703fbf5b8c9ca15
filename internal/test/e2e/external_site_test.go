package e2e_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// bareServer is muster server alone, without root and without an agent.
type bareServer struct {
	t       *testing.T
	dir     string // everyone may write there
	data    string
	api     *client.Client
	process *exec.Cmd
	stop    func()
}

const bareURL, bareDNS = "http://127.0.0.1:9000", "127.0.0.1:5353"

func newBareServer(t *testing.T) *bareServer {
	dir, err := os.MkdirTemp("/tmp", "external")
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o777|os.ModeSticky))
	program, err := exec.LookPath("muster")
	check(t, err)
	command(t, "install", "-m", "755", program, dir+"/muster")
	s := &bareServer{t: t, dir: dir, data: filepath.Join(dir, "server")}
	s.start()
	key := firstKey(t, s.data)
	t.Setenv("MUSTER_SERVER", bareURL)
	t.Setenv("MUSTER_KEY", key)
	s.api, err = client.New(client.Options{URL: bareURL, Key: key})
	check(t, err)
	t.Cleanup(func() { _ = s.api.Close() })
	return s
}

// unprivileged returns a command that runs as nobody.
func (s *bareServer) unprivileged(name string, args ...string) *exec.Cmd {
	c := exec.Command(name, args...)
	c.Dir, c.Env = s.dir, []string{"HOME=" + s.dir, "PATH=/usr/bin:/bin"}
	c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	c.Stderr = s.t.Output()
	return c
}

// background runs a command until stop is called or the test ends.
func (s *bareServer) background(c *exec.Cmd) (stop func()) {
	c.Stderr = s.t.Output()
	check(s.t, c.Start())
	stop = sync.OnceFunc(func() { _, _ = c.Process.Signal(syscall.SIGTERM), c.Wait() })
	s.t.Cleanup(stop)
	return stop
}

func (s *bareServer) start() {
	s.process = s.unprivileged(s.dir+"/muster", "server", "--data-dir", s.data, "--dns-listen", bareDNS,
		"--acme-directory", "none", "--log-level", "WARN")
	s.stop = s.background(s.process)
	until(s.t, "the server is ready", func() bool { status, _ := fetchOnce(bareURL + "/readyz"); return status == http.StatusOK })
}

func (s *bareServer) muster(args ...string) string {
	s.t.Helper()
	return command(s.t, "muster", args...)
}

// follow runs a subscription until the test ends.
func (s *bareServer) follow(watch func(context.Context) error) {
	var running sync.WaitGroup
	running.Go(func() {
		if err := watch(s.t.Context()); s.t.Context().Err() == nil {
			s.t.Errorf("the subscription has ended: %v", err)
		}
	})
	s.t.Cleanup(running.Wait)
}

func (s *bareServer) followServices(each func(*client.Service)) {
	s.follow(func(ctx context.Context) error {
		return s.api.WatchHealth(ctx, &model.HealthFilter{All: true}, client.WatchOptions{StartOver: true}, func(e client.Event) error {
			if e.Service != nil {
				each(e.Service)
			}
			return nil
		})
	})
}

// serveAt runs a web server until stop is called or the test ends.
func serveAt(t *testing.T, address string, handler http.HandlerFunc) (stop func()) {
	listener, err := net.Listen("tcp", address)
	check(t, err)
	web := &http.Server{Handler: handler}
	var running sync.WaitGroup
	running.Go(func() { _ = web.Serve(listener) })
	stop = func() {
		_ = web.Close()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// fetchOnce sends a request on a new connection. The status is 0 if there is no answer.
func fetchOnce(url string) (status int, body string) {
	visitor := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := visitor.Get(url)
	if err != nil {
		return 0, ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}
