package e2e_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

const (
	dropForeign = "ip daddr 10.213.0.0/16 drop"
	dropTunnels = "udp dport 7380 drop"
)

// TestPaths has a host in a cloud, and two behind NATs that cannot reach each other. One link silently drops packets
// above 1,380 bytes.
func TestPaths(t *testing.T) {
	s := newPathSite(t, cloudGateway, homeNAT, strictNAT)
	cloud, home, office := s.light[0], s.light[1], s.light[2]
	s.setSwitchRules("ip protocol udp ip length > 1380 ip saddr "+addressOf(home.k)+" drop",
		"ip protocol udp ip length > 1380 ip daddr "+addressOf(home.k)+" drop")
	s.startAgent(cloud)
	s.startAgent(home)
	s.awaitPath(cloud, home, "WireGuard, MTU 1300")
	s.startAgent(office)
	s.await(office, 1)
	s.takesAtMost(5*time.Second, "a new node connects", func() {
		s.awaitPath(cloud, office, "WireGuard")
		s.awaitPath(home, office, "relayed by light1")
	})
	s.awaitPath(cloud, office, "WireGuard, MTU 1420")
	s.awaitPath(home, office, "relayed by light1, MTU 1300")
	t.Logf("the host has %d processes with wireguard-go", len(cloud.tunnelProcesses()))
	s.takesAtMost(3*time.Second, "launches need no heartbeat", func() { s.launchOn(home, office) })
	if s.showsPlainText(home, office) {
		t.Error("the switch sees plain text")
	}
	s.prints("path to light3: relayed by light1", "node", "show", home.id())
	s.prints("its path to light1: WireGuard", "why", home.id())

	s.stopServer()
	for _, l := range s.light {
		l.stop()
	}
	s.transfer(office, home, load.Size(1, 64))
	cloud.deleteTunnel() // as a boot does
	s.startAgent(cloud)
	s.takesAtMost(30*time.Second, "the relay returns without a server", func() { s.transfer(home, office, 1) })

	s.startServerWith()
	s.startAgent(home)
	s.startAgent(office)
	s.awaitPath(home, office, "relayed by light1")
	web := s.instances[home].Addr + ":80"
	reaches := func() bool { return s.net.getPage(cloud.k, web, time.Second) == nil }
	until(t, "the relay itself reaches an instance", reaches)
	cloud.stop()
	_, err := s.api.RemoveNode(t.Context(), cloud.id(), model.WarnNodeInUse)
	check(t, err)
	s.awaitPath(home, office, "no path: open UDP port 7380")
	until(t, "the removed node has lost its access", func() bool { return !reaches() })
}

// TestPaths_FollowTheNetwork changes what the switch between two hosts drops.
func TestPaths_FollowTheNetwork(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newPathSite(t, "", "")
	a, b := s.light[0], s.light[1]
	s.startAgent(a)
	s.startAgent(b)
	s.launchOn(a, b)
	if !s.showsPlainText(a, b) {
		t.Error("the capture misses the plain text of a direct route")
	}
	change := func(want string, rules ...string) {
		t.Helper()
		s.setSwitchRules(rules...)
		s.takesAtMost(30*time.Second, want, func() { s.awaitPath(a, b, want) })
	}
	change("WireGuard", "ip protocol tcp "+dropForeign) // pings still pass
	s.transfer(a, b, 8)
	testproc.SignalAll(a.tunnelProcesses(), syscall.SIGKILL)
	s.takesAtMost(30*time.Second, "a crashed tunnel returns", func() { s.transfer(b, a, 1) })

	change("no path", dropForeign, dropTunnels)
	s.prints("open UDP port 7380 of light2", "cluster", "health")
	s.prints("open UDP port 7380 of light2", "why", "on-light1", "--to", s.instances[b].Addr+":80")
	change("WireGuard", dropForeign)
	s.prints("the path between the nodes: WireGuard", "why", "on-light1", "--to", s.instances[b].Addr+":80")
	change("direct")
	until(t, "tunnel and condition are gone", func() bool {
		return !a.hasTunnel() && len(a.tunnelProcesses()) == 0 && !hasPathCondition(s.await(a, 1))
	})
	check(t, a.on("ip", "link", "set", "eth0", "gso_max_segs", "1").Run())
	change("direct, MTU 1380", "ip daddr 10.213.0.0/16 ip length > 1380 drop")
	s.transfer(a, b, 8)
}

func hasPathCondition(n *client.Node) bool {
	return strings.Contains(fmt.Sprint(n.Conditions), "PATH_")
}

// TestPaths_WorkingRoutesStay sends pings between instances while the nodes' own pings are dropped, and while an agent
// is frozen, stopped and started.
func TestPaths_WorkingRoutesStay(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newPathSite(t, "", "")
	a, b := s.light[0], s.light[1]
	s.setSwitchRules("ip protocol icmp ip daddr & 0.0.0.255 == 0.0.0.1 drop")
	s.startAgent(a)
	s.startAgent(b)
	s.launchOn(a, b)
	s.transfer(a, b, 1)
	ping := func() { // for longer than a failure needs to be noticed
		t.Helper()
		says(t, command(t, "nsenter", "--net=/run/netns/"+s.instances[a].Machine,
			"busybox", "ping", "-q", "-c", "1000", "-i", "0.02", s.instances[b].Addr), "1000 packets received")
		if a.hasTunnel() || b.hasTunnel() || hasPathCondition(s.await(a, 1)) {
			t.Error("there is a tunnel or a condition")
		}
	}
	check(t, b.agent.Process.Signal(syscall.SIGSTOP))
	ping()
	check(t, b.agent.Process.Signal(syscall.SIGCONT))
	a.stop()
	ping()
	s.startAgent(a)
	ping()
	s.awaitPath(a, b, "direct")
}

// TestPaths_Encrypt also logs the throughput of each kind of path.
func TestPaths_Encrypt(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newPathSite(t, "", "", "")
	a, b, c := s.light[0], s.light[1], s.light[2]
	for _, l := range s.light {
		s.startAgent(l)
	}
	s.launchOn(a, b)
	measure := func(path string) {
		s.awaitPath(a, b, path)
		size := load.Size(4, 512)
		t.Logf("%s: %.0f, %.0f, %.0f Mbit/s", path, s.transfer(a, b, size), s.transfer(a, b, size), s.transfer(a, b, size))
	}
	measure("direct")
	s.stopServer()
	s.startServerWith("--encrypt-paths")
	measure("WireGuard, MTU 1420")
	if s.showsPlainText(a, b) {
		t.Error("the switch sees plain text")
	}
	s.setSwitchRules(fmt.Sprintf("ip saddr %s ip daddr %s %s", addressOf(a.k), addressOf(b.k), dropTunnels))
	s.takesAtMost(30*time.Second, "a relay takes over", func() { s.awaitPath(a, b, "relayed") })
	measure("relayed by light3, MTU 1420")
	check(t, c.on("nft", `add table ip pings; add chain ip pings f { type filter hook forward priority 0; policy drop; }
		add rule ip pings f ct state established,related accept; add rule ip pings f ip protocol icmp accept`).Run())
	s.awaitPath(a, b, "let the firewall of the relay light3 forward")
	check(t, c.on("nft", "add rule ip pings f ct state new iifname "+c.tunnelName()+" accept").Run())
	s.awaitPath(a, b, "relayed by light3")

	c.stop()
	s.startAgent(c, "--node-routes=false")
	s.awaitPath(a, c, "light3 runs with --node-routes=false")
	until(t, "it has no tunnel and no routes", func() bool { return !c.hasTunnel() && c.routes(t) == "" })
	s.prints(model.PathNotEncrypted, "node", "show", a.id())
	s.awaitPath(a, b, "no path")
	says(t, a.routes(t), s.await(b, 1).Subnet+" dev "+a.tunnelName())
}

// TestPaths_OrdinaryNATsAndALAN has two hosts that open a tunnel through their NATs, and a LAN in which only one host
// accepts tunnels. A router announces its smaller MTU.
func TestPaths_OrdinaryNATsAndALAN(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newPathSite(t, "", "", homeNAT, homeNAT+"\nrouter ip link set eth0 mtu 1380")
	open, closed, home, other := s.light[0], s.light[1], s.light[2], s.light[3]
	s.setSwitchRules("ip daddr " + addressOf(closed.k) + " " + dropTunnels)
	for _, l := range s.light {
		s.startAgent(l)
	}
	s.launchOn(closed, home, other)
	s.awaitPath(open, closed, "direct")
	s.awaitPath(home, other, "WireGuard")
	s.awaitPath(home, closed, "relayed by light1")
	s.transfer(home, closed, 8)
	s.transfer(closed, other, 8)
	s.transfer(other, home, 8)
}

// TestPaths_Journey has the journey's machines behind different NATs. A third one, in a cloud, relays between them.
func TestPaths_Journey(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	j := newJourney(t, func(j *journey) {
		j.first.router = homeNAT
		j.second.router = strictNAT
	})
	token, err := j.api.CreateJoinToken(t.Context(), model.CreateJoinTokenInput{})
	check(t, err)
	third := &machine{node: newNode(t), name: "third", number: 3}
	third.router = cloudGateway
	third.join = token.Text + "@" + addressOf(j.first.number)
	third.beforeStart = "echo MUSTER_INGRESS=false >>/etc/default/muster-agent" // the steps count on two ingresses
	j.startUnits(third)
	j.awaitAgent(third)
	j.muster("node", "cordon", third.name)
	until(t, "the third machine relays", func() bool {
		paths, _ := j.api.NodePaths(t.Context(), j.first.name)
		return len(paths) == 2 && paths[0].Kind == model.PathRelay
	})
	j.runSteps()
}
