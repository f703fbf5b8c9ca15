package e2e_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// TestServers_FromTheMachineOfOne follows the agent and the commands beside a server that stops, and is then replaced.
func TestServers_FromTheMachineOfOne(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("MUSTER_RUN_DIR", t.TempDir())
	c := newTrio(t)
	t.Setenv("MUSTER_RUN_DIR", t.TempDir()) // of the second host
	c.join(1)
	c.settle(2)
	stopServer := func(k int) {
		c.signal(k, syscall.SIGTERM)
		c.check(c.servers[k].Wait())
	}
	var incarnation int64
	runAgent := func() {
		t.Helper()
		agent := c.net.start(1, c.logs[1],
			"agent", "--id", "beside", "--state-dir", filepath.Join(c.dir, "agent"), "--launcher", "direct",
			"--cgroup-prefix", c.net.id,
		)
		var n *client.Node
		until(t, "the agent has registered", func() bool {
			n, _ = c.api.Node(t.Context(), "beside")
			return n != nil && n.Status == model.Healthy && n.Incarnation > incarnation
		})
		if incarnation = n.Incarnation; n.Addr != addressOf(1) {
			t.Errorf("the node is at %s", n.Addr)
		}
		until(t, "the agent has stored the servers", func() bool {
			stored, _ := filepath.Glob(filepath.Join(c.dir, "agent", "known-servers"))
			return len(stored) > 0
		})
		c.check(agent.Process.Signal(syscall.SIGTERM))
		_ = agent.Wait()
	}
	says := func(want string, args ...string) {
		t.Helper()
		until(t, "the command says "+want, func() bool {
			out, _ := c.net.command(1, args...).CombinedOutput()
			return strings.Contains(string(out), want)
		})
	}
	runAgent()
	stopServer(1)
	runAgent()
	says("beside", "node", "list")

	stopServer(0)
	c.check(c.net.command(1, "server", "recover", "--data-dir", c.data(1)).Run())
	c.start(1)
	says("beside", "node", "list")
	stopServer(1)
	c.start(0)
	says("s1 was replaced", c.asOperator("node", "list")...)
}
