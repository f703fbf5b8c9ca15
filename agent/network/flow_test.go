package network_test

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// talker sends datagrams from one port all the time, as clients of syslog, statsd or WireGuard do. The kernel applies the
// rules to its first packet only, and remembers what became of that.
func talker(t *testing.T, from, to string) *net.UDPConn {
	t.Helper()
	var conn net.Conn
	within(t, from, func() (err error) {
		conn, err = net.Dial("udp4", to)
		return err
	})
	t.Cleanup(func() { conn.Close() })
	return conn.(*net.UDPConn)
}

// say sends a datagram and returns the answer; empty: there is none.
func say(t *testing.T, conn *net.UDPConn, wait time.Duration) string {
	t.Helper()
	answer := make([]byte, 100)
	_, _ = conn.Write([]byte("?"))
	_ = conn.SetReadDeadline(time.Now().Add(wait))
	n, err := conn.Read(answer)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(answer[:n]))
}

// begin sends the first packet of a TCP connection; the kernel repeats it.
func begin(t *testing.T, from string, to netip.AddrPort) (fd int) {
	t.Helper()
	within(t, from, func() (err error) {
		if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0); err != nil {
			return err
		}
		t.Cleanup(func() { unix.Close(fd) })
		if err = unix.Connect(fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}); errors.Is(err, unix.EINPROGRESS) {
			return nil
		}
		return err
	})
	return fd
}

// TestNetwork_FlowsFollowTheRules: who began to send before the rules were there gets an answer as soon as they are.
func TestNetwork_FlowsFollowTheRules(t *testing.T) {
	n, prefix := open(t)
	a, other := prefix+"-a", prefix+"-other"
	add(t, n, a, "10.99.7.2/24")
	wire(t, other)
	echo(t, a, "10.99.7.2:8080")
	echo(t, other, otherAddr+":8080")
	const firewall = "add table inet host; add chain inet host input { type filter hook input priority 0; }; add rule inet host input ct state established accept"
	run(t, "nft", firewall)
	defer run(t, "nft", "flush ruleset")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer p.Close()
	own := netip.MustParsePrefix("10.99.7.0/24")
	wantAnswer := func(when string, conn *net.UDPConn, want string) {
		t.Helper()
		wait := time.Minute
		if want == "" {
			wait = 500 * time.Millisecond
		}
		if got := say(t, conn, wait); got != want {
			t.Errorf("%s: answer %q, want %q", when, got, want)
		}
	}

	early, here := talker(t, other, nodeAddr+":30053"), talker(t, "", "127.0.0.1:30053")
	wantAnswer("before the port is published", early, "")
	wantAnswer("before the port is published, on the node", here, "")
	publish(t, p, "svc-1", model.UDP, 30053, "10.99.7.2:8080")
	wantAnswer("once the port is published", early, a+" "+otherAddr)
	wantAnswer("once the port is published, on the node", here, a+" 10.99.7.1")

	if err := n.Masquerade(own, []netip.Prefix{own}); err != nil {
		t.Fatal(err)
	}
	run(t, "nft", "flush ruleset; "+firewall)
	late, outwards := talker(t, other, nodeAddr+":30053"), talker(t, a, otherAddr+":8080")
	wantAnswer("without the rules", late, "")
	wantAnswer("without masquerading", outwards, "")
	connection := begin(t, a, netip.MustParseAddrPort(otherAddr+":8080"))
	if _, err := n.Repair(); err != nil {
		t.Fatal(err)
	}
	wantAnswer("after the repair", late, a+" "+otherAddr)
	wantAnswer("after the repair, from the instance", outwards, other+" "+nodeAddr)
	wantAnswer("after the repair, who was answered before", early, a+" "+otherAddr)
	waiting := []unix.PollFd{{Fd: int32(connection), Events: unix.POLLOUT}}
	if n, err := unix.Poll(waiting, 10_000); n != 1 || err != nil || waiting[0].Revents&unix.POLLERR != 0 {
		t.Errorf("after the repair, a connection that was begun before does not come about: %v, %x", err, waiting[0].Revents)
	}
	if err := syncWithout(p, "svc-1"); err != nil {
		t.Fatal(err)
	}
	remove(t, n, a)
}
