package proxytest_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// patience limits every wait.
const patience = 2 * time.Minute

// cluster is a server that requires access keys, with the node n1.
type cluster struct {
	server *server.Server
	key    string
	host   *drivertest.Host
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	dir := t.TempDir()
	options := server.Options{
		DataDir: dir, Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
	}
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	s, err := server.Open(t.Context(), options)
	must(t, err)
	background(t, func() { _, _ = s.Run(t.Context()), s.Close() })
	eventually(t, "the first key exists", func() bool {
		info, err := os.Stat(filepath.Join(dir, "admin.key"))
		return err == nil && info.Size() > 0
	})
	c := &cluster{s, strings.TrimSpace(read(t, filepath.Join(dir, "admin.key"))), drivertest.NewHost()}
	api, err := client.New(client.Options{URL: "http://" + s.Addr().String(), Key: c.key, Timeout: patience})
	must(t, err)
	node, err := agent.New(agent.Options{
		Driver:   drivertest.NewFake(c.host),
		Registry: api,
		StateDir: t.TempDir(),
		ID:       "n1",
		Listen:   "127.0.0.1:0",
		CPUs:     8,
		MemoryMB: 8192,
		Deploy:   deploy.Options{Fetch: artifact.New(artifact.Options{Dir: t.TempDir()})},
	})
	must(t, err)
	background(t, func() { _ = node.Run(t.Context()) })
	eventually(t, "the node is healthy", func() bool {
		n, err := api.Node(t.Context(), "n1")
		return err == nil && n.Status == model.Healthy
	})
	return c
}

// user runs commands through a proxy.
type user struct {
	t    *testing.T
	url  string
	env  map[string]string
	http *http.Client
}

// muster runs a command line that must end with code, and returns its output and errors.
func (u *user) muster(code int, line string) string {
	u.t.Helper()
	return u.piped(strings.NewReader(""), code, line)
}

func (u *user) piped(in io.Reader, code int, line string) string {
	u.t.Helper()
	var out output
	if got := u.run(in, &out, line); got != code {
		u.t.Fatalf("muster %s ended with %d, want %d:\n%s", line, got, code, &out)
	}
	return out.String()
}

// start runs a command line in the background.
func (u *user) start(in io.Reader, line string) *output {
	out := new(output)
	background(u.t, func() { u.run(in, out, line) })
	return out
}

func (u *user) run(in io.Reader, out io.Writer, line string) int {
	ctx, cancel := context.WithTimeout(u.t.Context(), patience+*quiet)
	defer cancel()
	return cli.Main(ctx, strings.Fields(line), cli.Std{
		Program:   "muster",
		In:        in,
		Out:       out,
		Err:       out,
		LookupEnv: func(name string) (string, bool) { return u.env[name], u.env[name] != "" },
	})
}

// output is a buffer that can be read while a command writes to it.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) await(t *testing.T, text string) {
	t.Helper()
	defer func() { contains(t, o.String(), text) }()
	eventually(t, "the output has "+text, func() bool { return strings.Contains(o.String(), text) })
}

// background runs f, which must return when the test's context ends.
func background(t *testing.T, f func()) {
	var running sync.WaitGroup
	running.Go(f)
	t.Cleanup(running.Wait)
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("want %q in:\n%s", want, text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
