package e2e_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// firstRelease has neither apps nor several servers.
const firstRelease = "fc9f5b7"

// secondRelease has no Compose projects.
const secondRelease = "e1b7151"

// thirdRelease has neither undo points nor copies.
const thirdRelease = "f542515"

// fourthRelease has no list of operations, and its undo points have no ids.
const fourthRelease = "c8a43f7"

// fifthRelease has no persistent instances.
const fifthRelease = "772964c"

// sixthRelease has neither clones nor verdicts.
const sixthRelease = "7cbf217"

// seventhRelease has no external services.
const seventhRelease = "0892b60"

// eighthRelease has neither checks by DNS or ping, nor a memory of expired leases.
const eighthRelease = "3d51939"

// ninthRelease has no readers of NATS, and doesn't record on which of two linked volumes an app has run.
const ninthRelease = "3186de8"

// lastRelease stands for the commit of the baseline of internal/test/compat.
const lastRelease = ""

// releasedProgram returns the program of a release, which is built from history unless it is in the cache.
func releasedProgram(t *testing.T, commit string) string {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(command(t, "../../build/released.sh", commit)), "\n")
	return lines[len(lines)-1]
}

// upgrade is a cluster of an earlier version that is upgraded in place while it is used.
type upgrade struct {
	*hosts
	release string
	server  *exec.Cmd
	joined  []*exec.Cmd  // further servers
	phase   atomic.Value // what is being upgraded, for messages
	kept    []*kept
	made    map[string]string // what each request made, by its requestId
}

// TestUpgrade upgrades a cluster of the last release in place, in the order of the manual.
func TestUpgrade(t *testing.T) { upgradeWithProject(t, lastRelease, "server first") }

func TestUpgrade_AgentsFirst(t *testing.T) { upgradeWithProject(t, lastRelease, "agents first") }

// TestUpgrade_FromNinthRelease skips the later releases, in both orders.
func TestUpgrade_FromNinthRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, ninthRelease, order) })
	}
}

// TestUpgrade_FromEighthRelease skips the later releases, in both orders.
func TestUpgrade_FromEighthRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, eighthRelease, order) })
	}
}

// TestUpgrade_FromSeventhRelease skips the later releases, in both orders.
func TestUpgrade_FromSeventhRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, seventhRelease, order) })
	}
}

// TestUpgrade_FromSixthRelease skips the later releases, in both orders.
func TestUpgrade_FromSixthRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, sixthRelease, order) })
	}
}

// TestUpgrade_FromFifthRelease skips the later releases, in both orders.
func TestUpgrade_FromFifthRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, fifthRelease, order) })
	}
}

// TestUpgrade_FromFourthRelease skips the later releases, in both orders.
func TestUpgrade_FromFourthRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, fourthRelease, order) })
	}
}

// TestUpgrade_FromThirdRelease skips the later releases, in both orders.
func TestUpgrade_FromThirdRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) { upgradeWithProject(t, thirdRelease, order) })
	}
}

func upgradeWithProject(t *testing.T, release, order string) {
	u := newUpgrade(t, release)
	checkApps := u.keepApps()
	checkConnections := u.keepConnections()
	checkDisk := u.keepStoppedInstance()
	project := u.keepProject()
	if order == "agents first" {
		u.runUnderLoad(u.upgradeAgents, project.checkUnchanged, u.upgradeServer)
	} else {
		u.runUnderLoad(u.upgradeServer, project.checkUnchanged, u.upgradeAgents)
	}
	checkConnections()
	checkDisk()
	project.checkUpdates()
	checkApps()
}

// TestUpgrade_FromSecondRelease skips the later releases, in both orders.
func TestUpgrade_FromSecondRelease(t *testing.T) {
	for _, order := range []string{"agents first", "server first"} {
		t.Run(order, func(t *testing.T) {
			u := newUpgrade(t, secondRelease)
			checkApps := u.keepApps()
			checkConnections := u.keepConnections()
			if order == "agents first" {
				u.runUnderLoad(u.upgradeAgents, u.upgradeServer)
			} else {
				u.runUnderLoad(u.upgradeServer, u.upgradeAgents)
			}
			checkConnections()
			checkApps()
		})
	}
}

// TestUpgrade_FromFirstRelease skips the later releases, in both orders. One server then becomes the first of three.
func TestUpgrade_FromFirstRelease(t *testing.T) {
	t.Run("agents first", func(t *testing.T) {
		u := newUpgrade(t, firstRelease)
		u.pinBridges()
		u.runUnderLoad(u.upgradeAgents, u.upgradeServer)
	})
	t.Run("server first", func(t *testing.T) {
		u := newUpgrade(t, firstRelease)
		u.pinBridges()
		u.runUnderLoad(u.upgradeServer, u.upgradeAgents, func() { u.addServers("muster") }, u.loseFirstServer)
	})
}

// TestUpgrade_ThreeServers upgrades three servers of the last release one by one, and then the agents.
func TestUpgrade_ThreeServers(t *testing.T) {
	u := newUpgrade(t, lastRelease)
	checkApps := u.keepApps()
	u.addServers(releasedProgram(t, lastRelease))
	u.runUnderLoad(u.upgradeServers, u.upgradeAgents, u.loseFirstServer)
	checkApps()
}

// keepStoppedInstance launches an instance that counts its starts on its disk, and exits. The function that it returns
// starts it again.
func (u *upgrade) keepStoppedInstance() func() {
	i := u.launch(u.light[0], model.Nano, model.Stopped, `echo >>/starts; echo "start number $(wc -l </starts)"`)
	return func() {
		if out, err := u.cli("instance", "start", string(i.ID)); err != nil {
			u.t.Fatalf("%v: %s", err, out)
		}
		until(u.t, "the stopped instance finds its file", func() bool {
			out, _ := u.cli("logs", string(i.ID))
			return strings.Contains(out, "start number 2")
		})
	}
}

// runUnderLoad runs the steps of an upgrade. What ran continues to run, stays reachable and is never restarted;
// watchers miss nothing; a launch is made once, whichever version answers which try of it.
func (u *upgrade) runUnderLoad(steps ...func()) {
	launches, requests, watchers := u.launchAll(), u.requestAll(), u.watchAll()
	u.settled("before the upgrade")
	for _, step := range steps {
		step()
	}
	u.settled("after the upgrade")
	launches()
	requests()
	watchers()
	u.judge()
}

// newUpgrade starts a server and two agents of a release, with a service on each node.
func newUpgrade(t *testing.T, commit string) *upgrade {
	t.Helper()
	old := releasedProgram(t, commit)
	if commit != firstRelease {
		t.Setenv("MUSTER_VOLUME_BACKUP_TO", t.TempDir())
	}
	u := &upgrade{made: map[string]string{}, hosts: &hosts{t: t, net: newNetwork(t, heavyHost-1), dir: t.TempDir(), log: newLogs(t)}}
	u.release = commit
	u.phase.Store("before the upgrade")
	sweepInstances()
	u.serve(old)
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
		command(t, old, "image", "build-minimal", "--state-dir", l.state)
		u.light = append(u.light, l)
		l.start(t, old)
	}
	for _, l := range u.light {
		u.await(l, 1)
	}
	u.keep()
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
		u.launch(l, model.Nano, model.Stopped, "true")
	}
}
