package stack_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/hollow"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/internal/test/terminaltest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// secret is the value of $PASSWORD, which no command may print.
const secret = "hush-hush"

// cluster is a server without a default registry, with simulated nodes and the image stand-in.
type cluster struct {
	t   *testing.T
	env map[string]string
}

type withHostPaths struct{ *hollow.Driver }

func (withHostPaths) HostPaths() []string { return []string{"/"} }

// Launch accepts every image and host path. Otherwise a release would fail at some point of a test, and change its plans.
func (d withHostPaths) Launch(ctx context.Context, spec driver.Spec) (driver.Status, error) {
	spec.Image = "minimal"
	spec.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(m model.VolumeMount) bool { return m.Name == "" })
	return d.Driver.Launch(ctx, spec)
}

// anyPorts accepts every published port, and forwards none.
type anyPorts struct{}

func (anyPorts) Publish(context.Context, []deploy.Port) (map[model.ServiceID]error, error) {
	return nil, nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCluster(t *testing.T, nodes int) *cluster {
	return newClusterWith(t, nodes, func(d withHostPaths) driver.Driver { return d })
}

func newClusterWith(t *testing.T, nodes int, wrap func(withHostPaths) driver.Driver) *cluster {
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	options := server.Options{DataDir: dir + "/server", Listen: "127.0.0.1:0", Logger: log, DefaultRegistry: "none"}
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	s, err := server.Open(t.Context(), options)
	check(t, err)
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		check(t, s.Close())
	})
	c := &cluster{t, map[string]string{"MUSTER_SERVER": s.URL(), "HOME": dir + "/home", "PASSWORD": secret}}
	c.until(func() bool {
		key, _ := os.ReadFile(server.AdminKeyFile(dir + "/server"))
		c.env["MUSTER_KEY"] = strings.TrimSpace(string(key))
		return len(key) > 0
	})
	api, err := client.New(client.Options{URL: s.URL(), Key: c.env["MUSTER_KEY"]})
	check(t, err)
	for n := range nodes {
		a, err := agent.New(agent.Options{
			Driver:   wrap(withHostPaths{hollow.New(hollow.Options{})}),
			Deploy:   deploy.Options{Ports: anyPorts{}},
			Registry: api,
			StateDir: fmt.Sprint(dir, "/n", n),
			ID:       model.NodeID(fmt.Sprint("n", n)),
			Listen:   "127.0.0.1:0",
			CPUs:     8,
			MemoryMB: 32 << 10,
			Logger:   log,
		})
		check(t, err)
		running.Go(func() { _ = a.Run(t.Context()) })
	}
	c.until(func() bool { return strings.Count(c.muster(exit.OK, "node list"), " HEALTHY ") == nodes })
	layout, _ := ocitest.Layout(t, ocitest.Image{
		Config: map[string]any{
			"Cmd":          []string{"/serve"},
			"ExposedPorts": map[string]any{"80/tcp": struct{}{}},
			"Healthcheck":  map[string]any{"Test": []string{"CMD", "/serve"}},
		},
		Layers: [][]byte{ocitest.Layer(t, ocitest.File("serve", ""))},
	})
	c.muster(exit.OK, "image import stand-in "+layout)
	return c
}

func (c *cluster) until(holds func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatal("the time is up")
		}
	}
}

func (c *cluster) lookUp(name string) (string, bool) {
	value, ok := c.env[name]
	return value, ok
}

func (c *cluster) try(line string) (code int, output string) {
	var out, said strings.Builder
	code = cli.Main(c.t.Context(), strings.Fields(line),
		cli.Std{Program: "muster", In: strings.NewReader(""), Out: &out, Err: &said, LookupEnv: c.lookUp})
	return code, said.String() + out.String()
}

// muster runs a command that must end with a code and print all parts, except those that begin with "not ".
func (c *cluster) muster(code int, line string, parts ...string) string {
	c.t.Helper()
	got, output := c.try(line)
	return c.expect(code, line, got, output, parts)
}

// onTerminal is muster for a person who types something.
func (c *cluster) onTerminal(code int, line, typed string, parts ...string) string {
	c.t.Helper()
	terminal, keys, read := terminaltest.Open(c.t, 500)
	_, err := keys.WriteString(typed + "\n") // an unexpected question gets a no
	check(c.t, err)
	got := cli.Main(c.t.Context(), strings.Fields(line),
		cli.Std{Program: "muster", In: terminal, Out: terminal, Err: terminal, LookupEnv: c.lookUp})
	return c.expect(code, line, got, read(), parts)
}

func (c *cluster) expect(code int, line string, got int, output string, parts []string) string {
	c.t.Helper()
	c.t.Logf("muster %s\n%s", line, output)
	if got != code {
		c.t.Fatalf("it ended with %d, want %d", got, code)
	}
	for _, part := range append(parts, "not "+secret) {
		text, absent := strings.CutPrefix(part, "not ")
		if strings.Contains(strings.Join(strings.Fields(output), " "), text) == absent {
			c.t.Errorf("want %s", part)
		}
	}
	return output
}

// enter changes to a new directory with a compose.yaml, followed by other files in the format txtar.
func (c *cluster) enter(name, files string) {
	dir := filepath.Join(c.t.TempDir(), name)
	check(c.t, txtar.Write(txtar.Parse([]byte("-- compose.yaml --\n"+files)), dir))
	c.t.Chdir(dir)
}

func (c *cluster) write(name, text string) {
	check(c.t, os.MkdirAll(filepath.Dir(name), 0o755))
	check(c.t, os.WriteFile(name, []byte(text), 0o644))
}
