package e2e_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

var upgradeFrom = flag.String("upgrade.from", "", "the `program` of the earlier version; internal/build/upgrade.sh builds it")

// upgrade is a cluster of an earlier version that is upgraded in place while it is used.
type upgrade struct {
	*hosts
	server *exec.Cmd
	joined []*exec.Cmd  // further servers
	phase  atomic.Value // what is being upgraded, for messages
	kept   []*kept
	made   map[string]string // what each request made, by its requestId
}

// TestUpgrade upgrades a cluster of an earlier version in place, in both orders. What ran
// continues to run, stays reachable and is never restarted; watchers miss nothing;
// a launch is made once, whichever version answers which try of it.
func TestUpgrade(t *testing.T) {
	for _, c := range []struct {
		name  string
		order func(*upgrade)
	}{
		{"agents first", func(u *upgrade) { u.upgradeAgents(); u.upgradeServer() }},
		{"server first", func(u *upgrade) { u.upgradeServer(); u.upgradeAgents(); u.addServers() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			u := newUpgrade(t)
			u.keep()
			u.pinBridges()
			launches, requests, watchers := u.launchAll(), u.requestAll(), u.watchAll()
			u.settled("before the upgrade")
			c.order(u)
			u.settled("after the upgrade")
			launches()
			requests()
			watchers()
			u.judge()
		})
	}
}

// newUpgrade starts a server and two agents of the earlier version.
func newUpgrade(t *testing.T) *upgrade {
	t.Helper()
	if _, err := os.Stat(*upgradeFrom); err != nil {
		t.Fatalf("there is no earlier version to upgrade from: run make test-upgrade: %v", err)
	}
	u := &upgrade{made: map[string]string{}, hosts: &hosts{t: t, net: newNetwork(t, heavyHost-1), dir: t.TempDir(), log: newLogs(t)}}
	u.phase.Store("before the upgrade")
	sweepInstances()
	u.serve(*upgradeFrom)
	t.Cleanup(func() {
		u.endServer()
		for _, process := range u.joined {
			_, _ = process.Process.Kill(), process.Wait()
		}
	})
	key := firstKey(t, filepath.Join(u.dir, "server"))
	api, err := client.New(client.Options{URL: "http://127.0.0.1:9000", Key: key, Transport: u.net.transport(hostServer)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = api.Close() })
	u.api = api
	until(t, "the server answers", func() bool { _, err := api.ServerInfo(t.Context()); return err == nil })
	t.Cleanup(u.close)
	for k := 1; k < heavyHost; k++ {
		l := &lightNode{hosts: u.hosts, k: k, state: filepath.Join(u.dir, fmt.Sprint("light", k)), join: u.invite()}
		command(t, *upgradeFrom, "image", "build-minimal", "--state-dir", l.state)
		u.light = append(u.light, l)
		l.start(t, *upgradeFrom)
	}
	for _, l := range u.light {
		u.await(l, 1)
	}
	return u
}

// pinBridges fixes the MAC address of the nodes' bridges. The bridge of fc9f5b7 takes the lowest address of its
// ports, so that each launch can cut off the other instances of its node for a while, with or without an upgrade.
func (u *upgrade) pinBridges() {
	u.t.Helper()
	for _, l := range u.light {
		script := `ip -o link show type bridge | sed 's/^[0-9]*: \([^:]*\):.* link.ether \([0-9a-f:]*\) .*/\1 address \2/' | xargs --no-run-if-empty --max-args=3 ip link set`
		if out, err := l.on("sh", "-c", script).CombinedOutput(); err != nil || len(out) > 0 {
			u.t.Fatalf("%v: %s", err, out)
		}
	}
}

// serve starts a version of the server on the data directory.
func (u *upgrade) serve(program string) {
	u.t.Helper()
	u.server = exec.Command("nsenter", "--net=/run/netns/"+u.net.host(hostServer), program, "server",
		"--data-dir", filepath.Join(u.dir, "server"), "--listen", "0.0.0.0:9000", "--allowed-hosts", addressOf(hostServer), "--heartbeat-interval", "1s")
	u.server.Stdout, u.server.Stderr = u.log, u.log
	if err := u.server.Start(); err != nil {
		u.t.Fatal(err)
	}
}

func (u *upgrade) endServer() {
	_ = u.server.Process.Signal(syscall.SIGTERM)
	_ = u.server.Wait()
}

func (u *upgrade) upgradeServer() {
	u.t.Helper()
	u.phase.Store("while the server was upgraded")
	u.endServer()
	u.serve("muster")
	until(u.t, "the upgraded server answers", func() bool { _, err := u.api.ServerInfo(u.t.Context()); return err == nil })
	u.settled("after the server was upgraded")
}

func (u *upgrade) upgradeAgents() {
	u.t.Helper()
	for _, l := range u.light {
		before := u.await(l, 1)
		u.phase.Store("while the agent of " + l.id() + " was upgraded")
		l.upgrade(u.t)
		u.await(l, before.Incarnation+1)
		u.settled("after the agent of " + l.id() + " was upgraded")
	}
}

// settled has each node take and finish an order in the present phase.
func (u *upgrade) settled(phase string) {
	u.t.Helper()
	u.phase.Store(phase)
	for _, l := range u.light {
		u.launch(l, muster.Nano, muster.Stopped, "true")
	}
}
