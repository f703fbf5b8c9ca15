package network_test

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
)

const (
	patience     = 30 * time.Second       // for what has to arrive
	silence      = 300 * time.Millisecond // for what must not
	appAddr      = "10.213.255.1"
	receiverAddr = "10.213.0.2"
)

// site is a cluster of two nodes, each in a network namespace, with one app.
type site struct {
	t         *testing.T
	prefix    string
	nodes     []*siteNode
	directory directory.Directory
	received  sync.Map // the texts of all datagrams that arrived at receiverAddr
}

type siteNode struct {
	number   int
	name     string // of the namespace
	stateDir string
	firewall string // path of the saved ruleset
	network  *network.Network
	router   *network.Router
	anchor   int // descriptor that Keep holds; 0: none
}

// Keep implements network.Keeper.
func (n *siteNode) Keep(_ string, f *os.File) (err error) {
	if n.anchor != 0 {
		err = unix.Close(n.anchor)
		n.anchor = 0
	}
	if f != nil {
		n.anchor, err = unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	}
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inBothModes runs a test without br_netfilter, and with it if the kernel has it loaded.
func inBothModes(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	const setting = "/proc/sys/net/bridge/bridge-nf-call-iptables"
	if _, err := os.Stat(setting); err != nil {
		test(t, newSite(t))
		return
	}
	for _, value := range []string{"0", "1"} {
		t.Run("br_netfilter="+value, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			for _, n := range s.nodes {
				within(t, n.name, func() error { return os.WriteFile(setting, []byte(value), 0) })
			}
			test(t, s)
		})
	}
}

func newSite(t *testing.T) *site {
	s := &site{t: t, prefix: fmt.Sprintf("mts%d-%x-", os.Getpid(), crc32.ChecksumIEEE([]byte(t.Name())))}
	for k := range 2 {
		n := &siteNode{number: k, name: fmt.Sprint(s.prefix, k), firewall: filepath.Join(t.TempDir(), "nftables.conf")}
		n.stateDir = t.TempDir()
		ip(t, "netns", "add", n.name)
		t.Cleanup(func() {
			s.stopAgent(n)
			must(t, n.Keep("", nil))
			ip(t, "netns", "del", n.name)
		})
		s.nodes = append(s.nodes, n)
	}
	s.shell(s.nodes[0].name, "ip link add lan type veth peer name lan netns "+s.nodes[1].name)
	for k, n := range s.nodes {
		s.shell(n.name, fmt.Sprintf("ip addr add 10.77.0.%d/24 dev lan; ip link set lan up; ip link set lo up", k+1))
	}
	for _, n := range s.nodes {
		s.startAgent(n)
	}
	return s
}

func (s *site) shell(namespace, script string) string {
	s.t.Helper()
	return run(s.t, "nsenter", "--net="+network.Namespace(namespace), "sh", "-ec", script)
}

// startAgent does what an agent does before it has a directory.
func (s *site) startAgent(n *siteNode) {
	n.network = network.New(n.stateDir)
	n.router = network.NewRouter(n.network, network.RouterOptions{Keeper: n, FirewallFile: n.firewall})
	s.repair(n)
	other := 1 - n.number
	p := peers(&model.Peer{ID: "other", Addr: fmt.Sprint("10.77.0.", other+1), Subnet: subnetOf(other)})
	p.Subnet = subnetOf(n.number)
	within(s.t, n.name, func() error { return n.router.Route(s.t.Context(), p) })
}

func subnetOf(node int) string { return fmt.Sprintf("10.213.%d.0/24", node) }

func (s *site) stopAgent(n *siteNode) { within(s.t, n.name, n.router.Close) }

func (s *site) conditions(n *siteNode) (all []model.NodeConditionInput) {
	within(s.t, n.name, func() error {
		all = n.router.Repair(s.t.Context(), "")
		return nil
	})
	return all
}

func (s *site) repair(n *siteNode) {
	s.t.Helper()
	if found := s.conditions(n); len(found) > 0 {
		s.t.Fatalf("repair: %+v", found)
	}
}

func (s *site) apply(u *directory.Update) {
	s.t.Helper()
	s.directory.Apply(u)
	for _, n := range s.nodes {
		within(s.t, n.name, func() error { return n.router.ApplyDirectory(s.t.Context(), n.name, u) })
	}
}

// list sends a complete directory with the app and these instances.
func (s *site) list(members ...*directory.Member) {
	s.t.Helper()
	cluster := &directory.Cluster{
		Network: netip.MustParsePrefix("10.213.0.0/16"),
		Blocks:  []netip.Prefix{netip.MustParsePrefix("10.213.255.0/24")},
	}
	for _, m := range members {
		cluster.Filtered = cluster.Filtered || m.Closed
	}
	apps := []*directory.App{{ID: "app", Address: netip.MustParseAddr(appAddr)}}
	s.apply(&directory.Update{Complete: true, Cluster: cluster, Apps: apps, Members: members})
}

func (s *site) change(members ...*directory.Member) {
	s.t.Helper()
	s.apply(&directory.Update{Members: members})
}

func replica(m *directory.Member, state directory.State) *directory.Member {
	changed := *m
	changed.App = "app"
	changed.State = state
	return &changed
}

func closed(m *directory.Member, allowed ...string) *directory.Member {
	changed := *m
	changed.Closed = true
	changed.Accepts = append(allowed, m.Project)
	return &changed
}

// launch connects an instance, which answers each line at port 80 with its own address and that of the caller.
func (s *site) launch(project, address string) *directory.Member {
	addr := netip.MustParsePrefix(address + "/24")
	n, machine := s.nodes[addr.Addr().As4()[2]], s.prefix+address
	var listener net.Listener
	var packets net.PacketConn
	var servers sync.WaitGroup
	within(s.t, n.name, func() error { return n.network.Add(machine, addr, addr.Masked().Addr().Next(), func() {}) })
	within(s.t, machine, func() (err error) {
		if listener, err = net.Listen("tcp4", ":80"); err == nil {
			packets, err = net.ListenPacket("udp4", ":80")
		}
		return err
	})
	s.t.Cleanup(func() {
		listener.Close()
		packets.Close()
		servers.Wait()
		must(s.t, n.network.Delete(machine)) // the interfaces end with the namespace
	})
	servers.Go(func() { s.answerDatagrams(packets, address) })
	servers.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			defer conn.Close()
			servers.Go(func() {
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					_, _ = conn.Write(answerTo(conn.RemoteAddr(), address))
				}
			})
		}
	})
	return &directory.Member{
		ID:      address,
		Node:    n.name,
		Machine: machine,
		Address: addr.Addr(),
		Project: project,
		Groups:  []string{project},
	}
}

func (s *site) answerDatagrams(packets net.PacketConn, address string) {
	for buffer := make([]byte, 200); ; {
		size, from, err := packets.ReadFrom(buffer)
		if err != nil {
			return
		}
		if address == receiverAddr {
			s.received.Store(string(buffer[:size]), true)
		}
		_, _ = packets.WriteTo(answerTo(from, address), from)
	}
}

func answerTo(caller net.Addr, own string) []byte {
	host, _, _ := net.SplitHostPort(caller.String())
	return fmt.Appendln(nil, own, "from", host)
}

func (s *site) dial(from, protocol, to string, wait time.Duration) (conn net.Conn, err error) {
	within(s.t, from, func() error {
		if conn, err = net.DialTimeout(protocol, net.JoinHostPort(to, "80"), wait); err == nil {
			s.t.Cleanup(func() { conn.Close() })
		}
		return nil
	})
	return conn, err
}

func (s *site) connect(from, protocol, to string) net.Conn {
	s.t.Helper()
	conn, err := s.dial(from, protocol, to, patience)
	if err != nil {
		s.t.Fatalf("from %s: %v", from, err)
	}
	return conn
}

// exchange sends a line, and returns the answer or the error.
func exchange(conn net.Conn) string {
	_ = conn.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(conn, "?\n"); err != nil {
		return err.Error()
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(line)
}

func (s *site) wantAnswer(conn net.Conn, want string) {
	s.t.Helper()
	if got := exchange(conn); got != want {
		s.t.Fatalf("%s to %s: got %q, want %q", conn.LocalAddr().Network(), conn.RemoteAddr(), got, want)
	}
}

// wantReached calls an address by TCP and UDP.
func (s *site) wantReached(from, to, want string) {
	s.t.Helper()
	s.wantAnswer(s.connect(from, "tcp4", to), want)
	s.wantAnswer(s.connect(from, "udp4", to), want)
}

func (s *site) wantRefused(from, to string) {
	s.t.Helper()
	if _, err := s.dial(from, "tcp4", to, patience); err == nil || !strings.Contains(err.Error(), "refused") {
		s.t.Fatalf("from %s to %s: got %v, want a refusal", from, to, err)
	}
}

func (s *site) publishPort(n *siteNode, to *directory.Member) *network.Publisher {
	p := network.NewPublisher(n.network, network.PublisherOptions{})
	s.t.Cleanup(func() { p.Close() })
	within(s.t, n.name, func() error {
		publish(s.t, p, "s-1", model.TCP, 80, to.ID+":80")
		return nil
	})
	return p
}
