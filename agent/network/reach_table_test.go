package network_test

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// Addresses around the first node of an office.
const (
	officeNode   = "10.77.0.1"
	strangerAddr = "10.9.1.2"
	privateAddr  = "10.9.2.2"
)

// gatewaySite is a site whose first node has two more networks, one with a stranger and one with a private machine. The
// stranger and the other node use it as their gateway.
type gatewaySite struct {
	*site
	node      *siteNode
	db        *directory.Member
	publisher *network.Publisher
	callers   map[string]string // namespaces
	targets   []string
}

func newGatewaySite(t *testing.T, s *site) *gatewaySite {
	o := &gatewaySite{site: s, node: s.nodes[0]}
	s.shell(o.node.name, "echo 0 >/proc/sys/net/ipv4/ip_forward") // a new namespace inherits the machine's setting
	s.shell(s.nodes[1].name, "ip route add default via "+officeNode)
	stranger := o.addMachine(1)
	o.addMachine(2)
	o.db = closed(replica(s.launch("shop", "10.213.0.2"), directory.Published))
	web, blog := closed(s.launch("shop", "10.213.1.3")), s.launch("blog", "10.213.1.4")
	wiki := s.launch("wiki", "10.213.0.5")
	s.list(o.db, web, blog, wiki)
	o.listen(o.db.Machine, ":81")
	o.publisher = network.NewPublisher(o.node.network, network.PublisherOptions{})
	t.Cleanup(func() { within(t, o.node.name, o.publisher.Close) })
	for port, at := range map[int]netip.Addr{8001: {}, 8002: netip.MustParseAddr("127.0.0.1")} {
		within(t, o.node.name, func() error {
			return syncWith(o.publisher, network.Publication{
				Owner: fmt.Sprint("s-", port), Protocol: model.TCP, Port: port, At: at, To: netip.AddrPortFrom(o.db.Address, 81),
			})
		})
	}
	o.callers = map[string]string{
		"stranger": stranger, "own-node": o.node.name, "other-node": s.nodes[1].name,
		"other-project": blog.Machine, "project-beside": wiki.Machine, "own-project": web.Machine,
	}
	o.targets = []string{
		officeNode + ":8001", officeNode + ":8002", o.db.ID + ":80", appAddr + ":80", wiki.ID + ":80", privateAddr + ":80",
	}
	o.setCluster(func(c *directory.Cluster) { c.Guarded = true })
	return o
}

// The columns of a table are the targets of an office.
const reachTable = `
	#              published loopback closed stable open other-network
	stranger       yes       no       no     no     yes  no
	own-node       yes       yes      yes    yes    yes  yes
	other-node     yes       no       yes    yes    yes  no
	other-project  yes       no       no     no     yes  no
	project-beside yes       yes      no     no     yes  yes
	own-project    yes       no       yes    yes    yes  no`

// addMachine connects a machine at 10.9.K.2 to the node, and returns its namespace.
func (o *gatewaySite) addMachine(k int) string {
	name := fmt.Sprint(o.prefix, "m", k)
	ip(o.t, "netns", "add", name)
	o.t.Cleanup(func() { ip(o.t, "netns", "del", name) })
	o.shell(o.node.name, fmt.Sprintf(
		"ip link add net%d up type veth peer name eth0 netns %s; ip addr add 10.9.%[1]d.1/24 dev net%[1]d", k, name))
	o.shell(name, fmt.Sprintf(
		"ip addr add 10.9.%d.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.9.%[1]d.1", k))
	o.listen(name, ":80")
	return name
}

// listen lets the kernel accept connections.
func (o *gatewaySite) listen(namespace, address string) {
	within(o.t, namespace, func() error {
		listener, err := net.Listen("tcp4", address)
		if err == nil {
			o.t.Cleanup(func() { listener.Close() })
		}
		return err
	})
}

func (o *gatewaySite) setCluster(edit func(*directory.Cluster)) {
	c := o.directory.Cluster()
	edit(&c)
	o.apply(&directory.Update{Cluster: &c})
	for k, n := range o.nodes {
		within(o.t, n.name, func() error {
			if found := n.router.Repair(o.t.Context(), fmt.Sprint("10.77.0.", k+1)); len(found) > 0 {
				return fmt.Errorf("repair: %+v", found)
			}
			return nil
		})
	}
}

func (o *gatewaySite) wantConnection(when, from, to string, want bool) {
	wait := silence
	if want {
		wait = patience
	}
	within(o.t, from, func() error {
		conn, err := net.DialTimeout("tcp4", to, wait)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != want {
			return fmt.Errorf("%s, to %s: the error is %v, want a connection: %t", when, to, err, want)
		}
		return nil
	})
}

func (o *gatewaySite) wantTable(when, table string) {
	var group sync.WaitGroup
	for line := range strings.Lines(table) {
		if row := strings.Fields(line); len(row) > 0 && row[0] != "#" {
			for k, to := range o.targets {
				group.Go(func() { o.wantConnection(when+", from "+row[0], o.callers[row[0]], to, row[1+k] == "yes") })
			}
		}
	}
	group.Wait()
}

func TestWhoReachesWhat(t *testing.T) {
	inBothModes(t, func(t *testing.T, s *site) {
		o := newGatewaySite(t, s)
		o.wantTable("in a new cluster", reachTable)

		s.stopAgent(o.node)
		s.shell(o.node.name, "{ echo flush ruleset; nft list ruleset; } | sed s/-anchor-/-old-/ | nft -f -; nft flush ruleset")
		o.wantTable("after a reload without an agent", reachTable)

		later := o.addMachine(3)
		s.startAgent(o.node)
		s.apply(s.directory.Snapshot())
		o.wantTable("with the next agent", reachTable)
		o.wantConnection("from a later interface", later, privateAddr+":80", true)
		o.wantConnection("to a later interface", o.callers["stranger"], "10.9.3.2:80", true)

		s.shell(s.nodes[1].name, "ip addr add 10.77.0.9/24 dev lan; ip route replace 10.213.0.0/24 via 10.77.0.1 src 10.77.0.9")
		o.wantTable("from a second address", "other-node yes no yes yes yes no")

		o.setCluster(func(c *directory.Cluster) { c.GuardsOpen = true })
		o.wantTable("only published ports", withStranger("yes no no no no no"))
		for allowed, row := range map[string]string{privateAddr: "yes no no no no no", strangerAddr: "yes no yes yes no no"} {
			db := *o.db
			db.Outsiders = []netip.Prefix{netip.MustParsePrefix(allowed + "/24").Masked()}
			s.change(&db)
			o.wantTable("allowing "+allowed, "stranger "+row)
		}
		s.change(o.db)
		o.setCluster(func(c *directory.Cluster) { c.Routers = []string{o.node.name} })
		o.wantTable("as a router", "stranger yes no no no no yes")
		o.setCluster(func(c *directory.Cluster) { c.Guarded, c.GuardsOpen, c.Routers = false, false, nil })
		o.wantTable("in an upgraded cluster", "stranger yes no yes yes yes yes")
	})
}

// withStranger returns reachTable with another first row.
func withStranger(row string) string {
	return "stranger " + row + "\n" + reachTable[strings.Index(reachTable, "own-node"):]
}

func TestTransit_IsGuardedOnlyIfMusterTurnedItOn(t *testing.T) {
	for before, passes := range map[string]bool{"0": false, "1": true} {
		t.Run("ip_forward="+before, func(t *testing.T) {
			s := newSite(t)
			o := &gatewaySite{site: s, node: s.nodes[0]}
			stranger := o.addMachine(1)
			o.addMachine(2)
			s.shell(o.node.name, "echo "+before+" >/proc/sys/net/ipv4/ip_forward")
			s.list()
			o.setCluster(func(c *directory.Cluster) { c.Guarded = true })
			s.stopAgent(o.node) // removes the bridge and the anchor
			o.wantConnection("without a bridge", stranger, privateAddr+":80", passes)
		})
	}
}

// enableUfw starts ufw with its default rules in the namespace of the node. Its files are on a mount of this process.
func (o *gatewaySite) enableUfw() {
	own, _ := os.Readlink("/proc/self/ns/mnt")
	if parent, err := os.Readlink(fmt.Sprint("/proc/", os.Getppid(), "/ns/mnt")); err != nil || own == parent {
		o.t.Fatal("the test needs a mount namespace of its own")
	}
	must(o.t, unix.Mount("tmpfs", "/etc/ufw", "tmpfs", 0, "mode=755"))
	o.t.Cleanup(func() { must(o.t, unix.Unmount("/etc/ufw", 0)) })
	o.shell(o.node.name, `cd /etc/ufw; mkdir applications.d; : >sysctl.conf; cp /usr/share/ufw/iptables/*.rules .
		printf '\nENABLED=no\nLOGLEVEL=off\n' >ufw.conf; ufw --force enable`)
}

// followAdvice runs the fix of the node's condition with a code.
func (o *gatewaySite) followAdvice(code string) {
	o.t.Helper()
	var found []model.NodeConditionInput
	within(o.t, o.node.name, func() error {
		found = o.node.router.Repair(o.t.Context(), officeNode)
		return nil
	})
	for _, c := range found {
		if c.Code == code {
			o.t.Log(c.Fix)
			o.shell(o.node.name, c.Fix)
			o.conditions(o.node) // the agent sees the new rules
			return
		}
	}
	o.t.Fatalf("the node lacks %s: %+v", code, found)
}

func TestWhoReachesWhat_WithUfw(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "ufw")
	o := newGatewaySite(t, newSite(t))
	o.stopAgent(o.node)
	o.node.router = network.NewRouter(o.node.network, network.RouterOptions{Keeper: o.node, Publisher: o.publisher})
	p := peers(&model.Peer{ID: "other", Addr: "10.77.0.2", Subnet: subnetOf(1)})
	p.Subnet = subnetOf(0)
	route := func() error { return o.node.router.Route(t.Context(), p) }
	within(t, o.node.name, route)
	o.apply(o.directory.Snapshot())

	o.enableUfw()
	o.wantTable("without rules", "stranger no no no no no no\nown-project no no no no no no")
	o.followAdvice(model.ForwardingDropped)
	o.wantTable("with the advice for the node", withStranger("no no no no no no"))
	o.followAdvice(model.PortUnreachable)
	o.wantTable("with the advice for the port", withStranger("yes no no no no no"))
	o.wantConnection("past the published port", o.callers["stranger"], o.db.ID+":81", false)
	o.repair(o.node)

	p.Nodes = append(p.Nodes, &model.Peer{ID: "joined", Addr: strangerAddr, Subnet: subnetOf(2)})
	within(t, o.node.name, route)
	o.followAdvice(model.ForwardingDropped)
	o.wantTable("after it has joined", "stranger yes no yes yes yes no")
	o.repair(o.node)
}
