package e2e_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	nodenetwork "github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/model"
)

// router is a script that configures a router and the host behind it. $public is their address on the switch.
type router string

const (
	// cloudGateway gives its host a /32, and drops packets with other addresses.
	cloudGateway router = `router ip addr add 172.31.1.1/32 dev lan
router ip route add $public dev lan
router ip route add 10.77.0.0/24 dev eth0
router ip addr add 10.77.0.250/32 dev eth0
router sysctl -qw net.ipv4.conf.eth0.proxy_arp=1 net.ipv4.neigh.eth0.proxy_delay=0
router nft "table ip r { chain f {
	type filter hook forward priority 0; ip saddr != $public ip daddr != $public drop
}; }"
host ip addr add $public/32 dev eth0
host ip route add default via 172.31.1.1 dev eth0 onlink`
	// homeNAT keeps source ports, and forwards only TCP. All hosts behind one have the same address.
	homeNAT router = `router ip addr add $public/24 dev eth0
router ip addr add 192.168.1.1/24 dev lan
router nft "table ip r {
	chain i { type filter hook input priority 0; policy drop; }
	chain d { type nat hook prerouting priority -100; ip daddr $public meta l4proto tcp dnat to 192.168.1.2; }
	chain s { type nat hook postrouting priority 100; ip saddr 192.168.1.0/24 masquerade $ports; }
}"
host ip addr add 192.168.1.2/24 dev eth0
host ip route add default via 192.168.1.1`
	// strictNAT takes a random port for each receiver.
	strictNAT = "ports=fully-random\n" + homeNAT
)

// putBehind puts a new router between the switch and the host with a number and a network namespace.
func (n *network) putBehind(r router, k int, namespace string) {
	const begin = `name=$0 namespace=$1 public=$2
router() { nsenter --net=/run/netns/$name "$@"; }
host() { nsenter --net=$namespace "$@"; }
ip netns add $name
host ip link set eth0 netns $name
host ip link add eth0 up gso_max_segs 1 type veth peer name lan netns $name
router sh -ec 'ip link set eth0 up; ip link set lan up; echo 1 >/proc/sys/net/ipv4/ip_forward'
`
	command(n.t, "sh", "-ec", begin+string(r), fmt.Sprintf("%s-r%x", n.id, rand.Uint32()), namespace, addressOf(k))
}

// pathSite is a server with hosts that join by the usual line, and an instance on each.
type pathSite struct {
	*appSite
	instances map[*lightNode]*client.Instance
}

func newPathSite(t *testing.T, routers ...router) *pathSite {
	h := newHostServerFor(t, len(routers), "--heartbeat-interval", "10s", "--unhealthy-after", "2m")
	t.Cleanup(h.close)
	for i, r := range routers {
		l := &lightNode{hosts: h, k: i + 1, state: filepath.Join(h.dir, fmt.Sprint("light", i+1)), join: h.invite()}
		if r != "" {
			h.net.putBehind(r, l.k, "/run/netns/"+h.net.host(l.k))
		}
		command(t, "muster", "image", "build-minimal", "--state-dir", l.state)
		h.light = append(h.light, l)
	}
	h.afterClose = func() {
		for _, l := range h.light {
			l.deleteTunnel()
			_ = l.on("nft", "flush ruleset").Run()
		}
	}
	return &pathSite{&appSite{h}, map[*lightNode]*client.Instance{}}
}

func (s *pathSite) startAgent(l *lightNode, flags ...string) {
	l.agent = l.on(append([]string{
		"muster", "agent", "--join", l.join, "--id", l.id(), "--state-dir", l.state,
		"--launcher", "direct", "--cgroup-prefix", l.net.id, "--resolv-conf", "off",
	}, flags...)...)
	l.agent.Stdout, l.agent.Stderr = l.log, l.log
	check(s.t, l.agent.Start())
}

func (s *pathSite) stopServer() {
	check(s.t, s.server.Process.Kill())
	_ = s.server.Wait()
}

func (s *pathSite) startServerWith(flags ...string) {
	s.server = s.net.command(hostServer, append(s.serverArgs, flags...)...)
	s.server.Stdout, s.server.Stderr = s.log, s.log
	check(s.t, s.server.Start())
	server, before := s.server, s.afterClose // the instances need it until they have ended
	s.afterClose = func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		before()
	}
}

func (s *pathSite) launchOn(nodes ...*lightNode) {
	for _, l := range nodes {
		s.await(l, 1)
		s.instances[l] = s.launch(l, model.Nano, model.Running, "mkdir /w; echo >/w/index.html; exec httpd -f -h /w")
	}
}

func (l *lightNode) tunnelName() string { return nodenetwork.New(l.state).Tunnel() }

func (l *lightNode) hasTunnel() bool { return l.on("ip", "link", "show", l.tunnelName()).Run() == nil }

func (l *lightNode) tunnelProcesses() []int {
	return testproc.Tree(func(p testproc.Process) bool { return strings.HasSuffix(p.Command, l.state+"/tunnel\x00") })
}

func (l *lightNode) deleteTunnel() {
	_ = l.on("ip", "link", "del", l.tunnelName()).Run()
	until(l.t, "the process tunnel has ended", func() bool { return len(l.tunnelProcesses()) == 0 })
}

// awaitPath waits until the texts of both directions of a path contain a text.
func (s *pathSite) awaitPath(a, b *lightNode, text string) {
	s.t.Helper()
	var paths []model.NodePath
	has := func(from, to *lightNode) bool {
		paths, _ = s.api.NodePaths(s.t.Context(), from.id())
		return slices.ContainsFunc(paths, func(p model.NodePath) bool {
			return string(p.To) == to.id() && strings.Contains(p.Text, text)
		})
	}
	if !poll(func() bool { return has(a, b) && has(b, a) }) {
		s.t.Fatalf("the path between %s and %s is not %q: %+v", a.id(), b.id(), text, paths)
	}
}

// takesAtMost logs how long a wait takes. Only an idle machine is held to the limit.
func (s *pathSite) takesAtMost(limit time.Duration, what string, wait func()) {
	s.t.Helper()
	began := time.Now()
	wait()
	s.t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
	if flag.Lookup(idleMachine).Value.String() == "true" && time.Since(began) > limit {
		s.t.Errorf("%s took more than %s", what, limit)
	}
}

// setSwitchRules replaces the rules for the frames that the switch forwards.
func (s *pathSite) setSwitchRules(rules ...string) {
	cmd := exec.Command("nsenter", "--net=/run/netns/"+s.net.id, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader("flush ruleset\ntable bridge s { chain f { type filter hook forward priority 0\n" +
		strings.Join(rules, "\n") + "\n}\n}\n")
	cmd.Stderr = s.t.Output()
	check(s.t, cmd.Run())
}

const plainText = "THE PLAIN TEXT. "

func (s *pathSite) inNamespace(name string, do func() error) {
	s.t.Helper()
	check(s.t, thread.Run(func() error {
		if err := enter(name); err != nil {
			return err
		}
		return do()
	}))
}

// transfer sends mebibytes of plainText from one host's instance to another's, and returns the Mbit per second.
func (s *pathSite) transfer(from, to *lightNode, mebibytes int) float64 {
	s.t.Helper()
	s.awaitReach([]*client.Instance{s.instances[from]}, s.instances[to].Addr+":80", true)
	var listener net.Listener
	s.inNamespace(s.instances[to].Machine, func() (err error) {
		listener, err = net.Listen("tcp", s.instances[to].Addr+":0")
		return err
	})
	defer listener.Close()
	out, err := dialFrom(s.instances[from].Machine, listener.Addr().String(), waitLimit)
	check(s.t, err)
	in, err := listener.Accept()
	check(s.t, err)
	defer in.Close()
	says(s.t, in.RemoteAddr().String(), s.instances[from].Addr+":")
	began := time.Now()
	check(s.t, in.SetDeadline(began.Add(waitLimit)))
	check(s.t, out.SetDeadline(began.Add(waitLimit)))
	var sending errgroup.Group
	sending.Go(func() (err error) {
		defer out.Close()
		block := bytes.Repeat([]byte(plainText), 1<<20/len(plainText))
		for k := 0; k < mebibytes && err == nil; k++ {
			_, err = out.Write(block)
		}
		return err
	})
	size, err := io.Copy(io.Discard, in)
	if sendErr := sending.Wait(); size != int64(mebibytes)<<20 {
		s.t.Fatalf("%d bytes of %d MiB have arrived: %v, %v", size, mebibytes, sendErr, err)
	}
	return float64(size) * 8 / 1e6 / time.Since(began).Seconds()
}

// showsPlainText captures a transfer at the switch.
func (s *pathSite) showsPlainText(from, to *lightNode) bool {
	var fd int
	s.inNamespace(s.net.id, func() (err error) {
		all := binary.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL})
		fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, int(all))
		return os.NewSyscallError("socket", err)
	})
	defer unix.Close(fd)
	check(s.t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 64<<20))
	s.transfer(from, to, 2)
	var captured []byte
	for frame := make([]byte, 1<<16); ; {
		size, err := unix.Read(fd, frame)
		if err != nil {
			break
		}
		captured = append(captured, frame[:size]...)
	}
	if len(captured) < 2<<20 {
		s.t.Fatalf("the capture has only %d bytes", len(captured))
	}
	return bytes.Contains(captured, []byte(plainText))
}
