package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/test/checkout"
)

const (
	withoutCapabilities = "setpriv --bounding-set=-sys_admin,-net_admin --inh-caps=-all "
	asNobody            = "setpriv --reuid=65534 --regid=65534 --clear-groups "
)

// breakNspawn makes every launch fail in a way that only a trial finds, and returns the repair.
func breakNspawn(t *testing.T) (repair func()) {
	return replaceNspawn(t, "echo refused by a sandbox; exit 1")
}

func replaceNspawn(t *testing.T, script string) (undo func()) {
	program := filepath.Join(t.TempDir(), "systemd-nspawn")
	check(t, os.WriteFile(program, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	t.Setenv("PATH", filepath.Dir(program)+":"+os.Getenv("PATH"))
	return func() { check(t, os.Remove(program)) }
}

func TestDev_SimulatesANode(t *testing.T) {
	story := checkout.ReadmeStory(t)
	for name, user := range map[string]struct{ prefix, cause string }{
		"an ordinary user":    {asNobody, "muster does not run as root"},
		"root in a container": {withoutCapabilities, "root lacks capabilities: CAP_NET_ADMIN, CAP_SYS_ADMIN"},
	} {
		t.Run(name, func(t *testing.T) {
			c, muster := checkout.NewShared(t), user.prefix+"bin/muster "
			told, end := c.StartDev(user.prefix, "--deploy")
			wantLines(t, told, "  containers cannot run here, because "+user.cause, "  fix ",
				`  instance   i-1 "simulated-hello" launched: RUNNING`)
			if strings.Count(told, "http://") != strings.Count(told, "http://127.0.0.1:9000") ||
				strings.Contains(told, "deploy") || strings.Contains(told, "level=") {
				t.Errorf("it offers what does not work, or logs:\n%s", told)
			}
			c.RunBlocks(strings.Replace(story, "its process runs", "simulated: it runs no program", 1))
			c.AwaitText(muster+"instance list | grep 'hello .*RUNNING'", "simulated: it runs no program")
			c.AwaitText(muster+"why", user.cause)
			c.AwaitText(muster+"why simulated", "is SIMULATED")
			c.AwaitText(muster+"logs i-2", "it runs no program")
			checkRefusalsOfSimulation(t, c, muster)
			c.AwaitText(muster+"instance stop play-box --wait", "STOPPED")
			c.AwaitText(muster+"instance start play-box --wait", "RUNNING")
			c.EndStory()
			c.Playground().RunTabs((*checkout.Playground).DeployWithoutContainers)
			c.AwaitText(muster+"deploy web --image minimal -- sleep 1d; "+muster+"why web", "it is simulated")
			check(t, end(os.Interrupt))
		})
	}
}

func checkRefusalsOfSimulation(t *testing.T, c *checkout.Checkout, muster string) {
	for _, line := range []string{
		"instance launch --type NANO --volume data:/data",
		"instance launch --type NANO --volume /srv:/srv",
		"instance launch --type NANO --disk 1G",
		"service deploy own --type NANO -- sleep 1d",
		"service deploy guest --instance i-1 -- sleep 1d",
		"service register checked --instance i-1 --port 80 --check kind=tcp",
		"service register published --instance i-1 --port 80 --publish 8080",
		"exec i-1 -- true",
		"cp i-1:/etc/hosts .",
		"volume import data bin",
	} {
		if err := c.Try(muster+line, "muster: a simulated node cannot"); err != nil {
			t.Error(err)
		}
	}
}

func TestDev_SimulatesANodeWithAnOldSystemd(t *testing.T) {
	c := checkout.NewShared(t)
	replaceNspawn(t, "echo 'systemd 249 (249.11)'")
	told, _ := c.StartDev("", "")
	wantLines(t, told, "  containers cannot run here, because systemd 249 is too old",
		`  instance   i-1 "simulated-hello" launched: RUNNING`)
}

func TestDev_ReplacesASimulatedNode(t *testing.T) {
	c := checkout.NewShared(t)
	repair := breakNspawn(t)
	for range 2 {
		told, end := c.StartDev("", "")
		says(t, told, "a throwaway instance failed: could not start: refused by a sandbox")
		says(t, told, `"simulated-hello" launched: RUNNING`)
		_ = end(syscall.SIGKILL)
	}
	repair()
	told, end := c.StartDev("", "")
	says(t, told, `"hello" launched: RUNNING at 10.`)
	c.AwaitText("bin/muster cluster health && echo well", "well")
	if nodes := c.AwaitText("bin/muster node list", "HEALTHY"); strings.Contains(nodes, "simulated") {
		t.Errorf("the simulated node is left:\n%s", nodes)
	}

	const snapshot = `pgrep -f "[s]ystemd-nspawn .*$PWD"; ip -brief link | cut -d' ' -f1; ls -A .muster/agent | grep trial;
		find /sys/fs/cgroup -name "${MUSTER_CGROUP_PREFIX}_trial" 2>/dev/null`
	before := c.AwaitText(snapshot, "lo\n")
	c.AwaitText("bin/muster doctor", "a throwaway instance ran")
	if after := c.AwaitText(snapshot, "lo\n"); after != before {
		t.Errorf("the doctor has changed\n%s\nto\n%s", before, after)
	}

	check(t, end(os.Interrupt))
	c.StartDev(withoutCapabilities, "--heartbeat-interval 1s --unhealthy-after 5s")
	says(t, c.AwaitText("bin/muster instance launch --type NANO", "NANO"), "simulated") // not on the former node
}

func TestAgent_WithoutCapabilities(t *testing.T) {
	c := checkout.NewShared(t)
	command(t, "muster", "image", "build-minimal", "--state-dir", c.Dir+"/agent")
	c.OpenTerminal("server", "bin/muster server --data-dir server")
	c.OpenTerminal("agent", withoutCapabilities+"bin/muster agent --state-dir agent")
	c.AwaitText("bin/muster cluster health", "CANNOT_LAUNCH")
	c.AwaitText("bin/muster instance launch --type NANO", "CAP_SYS_ADMIN")
	c.AwaitText(withoutCapabilities+"bin/muster doctor --state-dir agent | grep ^FAIL", "CAP_SYS_ADMIN")
}

func TestAgent_LaunchesAgainAfterARepair(t *testing.T) {
	c := checkout.NewShared(t)
	repair := breakNspawn(t)
	c.OpenTerminal("dev", "bin/muster dev --ephemeral --heartbeat-interval 1s")
	c.AwaitText("bin/muster instance launch --type NANO --wait", "refused by a sandbox")
	c.AwaitText("bin/muster cluster health", "CANNOT_LAUNCH")
	c.AwaitText("bin/muster doctor | grep '^FAIL  instance'", "refused by a sandbox")
	repair()
	c.AwaitText("bin/muster instance launch --type NANO --wait", "RUNNING")
}
