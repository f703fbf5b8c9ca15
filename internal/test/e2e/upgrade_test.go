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
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// The commits of the releases.
const (
	firstRelease   = "fc9f5b7" // has neither apps nor several servers
	secondRelease  = "e1b7151" // has no Compose projects
	thirdRelease   = "f542515"
	fourthRelease  = "c8a43f7"
	fifthRelease   = "772964c"
	sixthRelease   = "7cbf217"
	seventhRelease = "0892b60"
	eighthRelease  = "3d51939"
	ninthRelease   = "3186de8"
	tenthRelease   = "875d536"
	twelfthRelease = "7d14356"
	lastRelease    = "" // stands for the commit of the baseline of internal/test/compat
)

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

// TestUpgrade upgrades a cluster of the last release in place, in the order of the manual: the server first.
func TestUpgrade(t *testing.T) { upgradeWithProject(t, lastRelease) }

// Stored data and running containers outlive an upgrade that skips releases.
func TestUpgrade_FromTwelfthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, twelfthRelease)
}

func TestUpgrade_FromTenthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, tenthRelease)
}

func TestUpgrade_FromNinthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, ninthRelease)
}

func TestUpgrade_FromEighthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, eighthRelease)
}

func TestUpgrade_FromSeventhRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, seventhRelease)
}

func TestUpgrade_FromSixthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, sixthRelease)
}

func TestUpgrade_FromFifthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, fifthRelease)
}

func TestUpgrade_FromFourthRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, fourthRelease)
}

func TestUpgrade_FromThirdRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	upgradeWithProject(t, thirdRelease)
}

func upgradeWithProject(t *testing.T, release string) {
	u := newUpgrade(t, release)
	checkApps := u.keepApps()
	checkConnections := u.keepConnections()
	checkDisk := u.keepStoppedInstance()
	project := u.keepProject()
	if release == lastRelease {
		u.runUnderLoad(u.upgradeServer, project.checkUnchanged, u.upgradeAgents)
	} else {
		u.runUnderLoad(u.upgradeAtOnce, project.checkUnchanged)
	}
	checkConnections()
	checkDisk()
	project.checkUpdates()
	checkApps()
}

func TestUpgrade_FromSecondRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	u := newUpgrade(t, secondRelease)
	checkApps := u.keepApps()
	checkConnections := u.keepConnections()
	u.runUnderLoad(u.upgradeAtOnce)
	checkConnections()
	checkApps()
}

// TestUpgrade_FromFirstRelease also makes the upgraded server the first of three.
func TestUpgrade_FromFirstRelease(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	u := newUpgrade(t, firstRelease)
	u.pinBridges()
	u.runUnderLoad(u.upgradeAtOnce, func() { u.addServers("muster") }, u.loseFirstServer)
}

// TestUpgrade_ThreeServers upgrades three servers of the last release as the manual says: one machine at a time, and
// the leader last. No app restarts, and no request to a forwarded port or to a domain with a password fails.
func TestUpgrade_ThreeServers(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	u := newUpgrade(t, lastRelease)
	checkApps := u.keepApps()
	checkConnections := u.keepConnections()
	u.addServers(releasedProgram(t, lastRelease))
	checkSite := u.keepExclusiveApps()
	u.runUnderLoad(u.upgradeServers, checkSite, u.loseFirstServer)
	checkConnections()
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
	u := &upgrade{made: map[string]string{}, hosts: &hosts{t: t, net: newNetwork(t, heavyHost-1), dir: t.TempDir(), log: testproc.NewLog(t)}}
	u.release = commit
	u.phase.Store("before the upgrade")
	testproc.SweepAbandoned()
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
	u.replaceServer()
	u.settled("after the server was upgraded")
}

func (u *upgrade) replaceServer() {
	u.t.Helper()
	u.endServer()
	u.serve("muster")
	until(u.t, "the upgraded server answers", func() bool { _, err := u.api.ServerInfo(u.t.Context()); return err == nil })
}

// upgradeAtOnce upgrades the server and the agents together, as the package does on a single machine. It gives the old
// agents no work in between, because a server need not accept an agent that is older than the last release.
func (u *upgrade) upgradeAtOnce() {
	u.t.Helper()
	var incarnations []int64
	for _, l := range u.light {
		incarnations = append(incarnations, u.await(l, 1).Incarnation)
	}
	u.phase.Store("while the server and the agents were upgraded")
	u.replaceServer()
	for _, l := range u.light {
		l.upgrade(u.t)
	}
	for n, l := range u.light {
		u.await(l, incarnations[n]+1)
	}
	u.settled("after the server and the agents were upgraded")
}

func (u *upgrade) upgradeAgents() {
	u.t.Helper()
	for _, l := range u.light {
		u.upgradeAgent(l)
	}
}

func (u *upgrade) upgradeAgent(l *lightNode) {
	u.t.Helper()
	before := u.await(l, 1)
	u.phase.Store("while the agent of " + l.id() + " was upgraded")
	l.upgrade(u.t)
	u.await(l, before.Incarnation+1)
	u.settled("after the agent of " + l.id() + " was upgraded")
}

// runReleased runs the command line of the earlier release, and returns its standard output. The client of this version
// uses arguments that servers before the last release lack.
func (u *upgrade) runReleased(args ...string) []byte {
	u.t.Helper()
	process := u.beside(releasedProgram(u.t, u.release), args...)
	var said strings.Builder
	process.Stderr = &said
	out, err := process.Output()
	if err != nil {
		u.t.Fatalf("%v: muster %q: %v\n%s", u.phase.Load(), args, err, &said)
	}
	return out
}

// settled has each node take and finish an order in the present phase.
func (u *upgrade) settled(phase string) {
	u.t.Helper()
	u.phase.Store(phase)
	for _, l := range u.light {
		input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: new(l.id()), Command: []string{"true"}}
		launched, err := u.api.LaunchInstance(u.t.Context(), input)
		u.succeeds(launched, err)
		u.settle(launched, model.Stopped)
	}
}
