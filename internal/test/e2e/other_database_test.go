package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testproc"
)

// TestAgent_OutlivesAnotherDatabase has the server start with another database for a while, as after a wrong restore or
// with a wrong --data-dir. The agent continues, also one that is restarted meanwhile, and returns with the right database.
func TestAgent_OutlivesAnotherDatabase(t *testing.T) {
	g := &twoMachines{gated: newGated(t)}
	healthy := func() bool { return strings.Contains(g.muster("node", "list"), " HEALTHY") }
	begin := func(more ...string) (agent *exec.Cmd, refused func() bool) {
		log := testproc.NewLog(t)
		return g.net.start(hostNodeA, log, g.agentArgs(hostNodeA, more...)...), func() bool {
			text, err := os.ReadFile(log.Name())
			return err == nil && strings.Contains(string(text), "then muster agent --join TOKEN@HOST on this machine")
		}
	}
	g.listen("--listen", "0.0.0.0:9000")
	first, refused := begin(g.join()...)
	until(t, "the node is HEALTHY", healthy)
	g.listen("--listen", "0.0.0.0:9000", "--data-dir", filepath.Join(g.dir, "other"))
	until(t, "the agent says what is wrong", refused)
	_ = first.Process.Signal(syscall.SIGTERM)
	if err := first.Wait(); err != nil {
		t.Errorf("the agent ended with %v", err)
	}
	second, refused := begin()
	until(t, "the next agent says so, too", refused)
	g.listen("--listen", "0.0.0.0:9000")
	until(t, "the second agent is registered", func() bool {
		return healthy() && strings.Contains(g.muster("node", "show", "node1", "-o", "json"), `"incarnation": 2`)
	})
	if err := second.Process.Signal(syscall.Signal(0)); err != nil {
		t.Errorf("the second agent has ended: %v", err)
	}
}
