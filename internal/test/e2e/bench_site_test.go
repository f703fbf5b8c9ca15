package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/model"
)

const benchURL = "http://127.0.0.1:9000"

// benchCluster is a real server, and after startAgent a node, in one network namespace.
type benchCluster struct {
	net       *network
	dir, key  string
	log       *os.File
	api       *client.Client
	processes []*exec.Cmd
}

func newBenchCluster(b *testing.B) *benchCluster {
	b.Helper()
	c := &benchCluster{net: newNetwork(b, 0), dir: b.TempDir(), log: testproc.NewLog(b)}
	b.Cleanup(func() { testproc.SweepGroups(c.net.id) })
	data := filepath.Join(c.dir, "server")
	c.start("server", "--data-dir", data, "--acme-directory", "none")
	c.key = firstKey(b, data)
	api, err := client.New(client.Options{URL: benchURL, Key: c.key, Transport: c.net.transport(hostServer)})
	must(b, err)
	b.Cleanup(func() { _ = api.Close() })
	c.api = api
	return c
}

func (c *benchCluster) start(args ...string) {
	c.processes = append(c.processes, c.net.start(hostServer, c.log, args...))
}

func (c *benchCluster) startAgent(b *testing.B) {
	b.Helper()
	state := filepath.Join(c.dir, "agent")
	command(b, "muster", "image", "build-minimal", "--state-dir", state)
	c.start("agent", "--id", "bench", "--state-dir", state, "--launcher", "direct",
		"--cgroup-prefix", c.net.id, "--cpus", "16")
	until(b, "the node is HEALTHY", func() bool {
		node, err := c.api.Node(b.Context(), "bench")
		return err == nil && node.Status == model.Healthy
	})
}

// launch returns a running instance, which is terminated after the benchmark.
func (c *benchCluster) launch(b *testing.B, size model.InstanceType) model.InstanceID {
	b.Helper()
	instance, err := c.api.LaunchInstance(b.Context(), model.LaunchInstanceInput{Type: size, Image: "minimal"})
	must(b, err)
	b.Cleanup(func() { endInstance(b, c.api, instance.ID) })
	until(b, "the instance is RUNNING", func() bool {
		now, err := c.api.Instance(b.Context(), instance.ID)
		return err == nil && now.Status == model.Running
	})
	return instance.ID
}

// cpuTime returns what the server and the agent have used. It reads their CPU clocks, because /proc counts in 10 ms.
func (c *benchCluster) cpuTime(b *testing.B) (total time.Duration) {
	for _, process := range c.processes {
		clock := int32(^process.Process.Pid<<3 | 2) // as from clock_getcpuclockid(3)
		var used unix.Timespec
		must(b, unix.ClockGettime(clock, &used))
		total += time.Duration(used.Nano())
	}
	return total
}
