package e2e_test

import (
	"context"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// withNode adds Node.js, which compiles while it runs, to the minimal image of a host's agent.
func (n node) withNode(t *testing.T) {
	t.Helper()
	program, err := exec.LookPath("node")
	if err != nil {
		t.Fatal(err)
	}
	libraries := regexp.MustCompile(`/\S+`).FindAllString(command(t, "ldd", program), -1)
	// Debian's Node.js loads these modules of its own from files.
	for _, module := range []string{"acorn*", "cjs-module-lexer", "minimatch", "undici"} {
		found, _ := filepath.Glob("/usr/share/nodejs/" + module) // the patterns are valid
		libraries = append(libraries, found...)
	}
	root := filepath.Join(n.Dir, "var-tmp/agent/images/minimal")
	command(t, "install", "-D", program, filepath.Join(root, "opt/node"))
	command(t, "cp", append([]string{"-RL", "--parents", "--target-directory=" + root}, libraries...)...)
}

// TestSystemd_AgentUnit starts the shipped unit of an agent before there is a server, and runs a program in an instance that
// compiles while it runs: what hardens the agent must not bind instances.
func TestSystemd_AgentUnit(t *testing.T) {
	n := newNode(t)
	n.Run(t, "sh", "-c", "echo MUSTER_STATE_DIR=/var/tmp/agent >/etc/default/muster-agent")
	n.muster(t, "image", "build-minimal", "--state-dir", "/var/tmp/agent")
	n.withNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if out, err := n.Try(ctx, "systemctl", "start", "muster-agent.service"); err != nil {
		t.Fatalf("without a server the agent's unit does not start: %v: %s", err, out)
	}
	if status := n.property(t, "muster-agent.service", "StatusText"); status != "waiting for the server" {
		t.Errorf("its status is %q", status)
	}
	n.Run(t, "systemctl", "start", "muster-server.service")
	n.awaitHealthy(t)
	if status := n.property(t, "muster-agent.service", "StatusText"); status != "" {
		t.Errorf("with a server its status is %q", status)
	}
	n.liftsRestrictions(t)
	const script = "let n = 0; for (let i = 0; i < 1e6; i++) n += i % 7; console.log('counted', n); setInterval(() => {}, 1000)"
	var i shown
	if err := json.Unmarshal([]byte(n.muster(t, "instance", "launch", "--type", "SMALL", "--wait", "-o", "json")), &i); err != nil {
		t.Fatal(err)
	}
	n.muster(t, "service", "deploy", "app", "--instance", i.ID, "--restart", "never", "--wait", "--", "/opt/node", "-e", script)
	until(t, "the service has counted", func() bool {
		return strings.Contains(n.muster(t, "service", "logs", "svc-1"), "counted 2999997")
	})
	if out := n.muster(t, "exec", i.ID, "--", "/opt/node", "-p", "6 * 7"); out != "42\n" {
		t.Errorf("a command prints %q", out)
	}
	n.muster(t, "instance", "terminate", i.ID, "--wait")
}

// liftsRestrictions has the unit restricted as it was in earlier releases, and runs the command that the node's condition names.
func (n node) liftsRestrictions(t *testing.T) {
	t.Helper()
	n.Run(t, "sh", "-c", "d=/etc/systemd/system/muster-agent.service.d; mkdir $d; printf '[Service]\\nMemoryDenyWriteExecute=yes\\nSystemCallArchitectures=native\\n' >$d/old.conf; "+
		"systemctl daemon-reload; systemctl restart muster-agent.service")
	fix := ""
	restricted := func() bool {
		var health struct {
			NodeConditions []struct{ Code, Fix string }
		}
		if err := json.Unmarshal([]byte(n.Run(t, "sh", "-c", "/usr/local/bin/muster cluster health -o json || [ $? = 8 ]")), &health); err != nil {
			t.Fatal(err)
		}
		for _, c := range health.NodeConditions {
			if c.Code == "SERVICES_RESTRICTED" {
				fix = c.Fix
				return true
			}
		}
		return false
	}
	until(t, "the node has the condition", restricted)
	n.Run(t, "sh", "-c", fix)
	until(t, "the condition is over", func() bool { return !restricted() })
}
