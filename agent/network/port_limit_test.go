package network_test

import (
	"errors"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// TestPublisher_AtOneAddress publishes ports that other hosts reach at one address of the node, or at none.
func TestPublisher_AtOneAddress(t *testing.T) {
	n, prefix := open(t)
	a, b, other := prefix+"-a", prefix+"-b", prefix+"-other"
	add(t, n, a, "10.99.7.2/24")
	add(t, n, b, "10.99.7.3/24")
	wire(t, other)
	const second = "192.0.2.2"
	if out, err := exec.Command("ip", "addr", "add", second+"/24", "dev", "wire0").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	echo(t, a, "10.99.7.2:8080")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer func() { p.Close() }()
	at := func(owner string, protocol model.PortProtocol, port int, addr string) {
		t.Helper()
		err := syncWith(p, network.Publication{
			Owner: owner, Protocol: protocol, Port: port,
			To: netip.MustParseAddrPort("10.99.7.2:8080"), At: netip.MustParseAddr(addr),
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	at("svc-1", model.TCP, 30080, "127.0.0.1")
	at("svc-2", model.TCP, 30081, nodeAddr)
	at("svc-2", model.UDP, 30080, nodeAddr)
	at("svc-3", model.TCP, 30082, "0.0.0.0")
	check := func(from, protocol, addr string, want bool) {
		t.Helper()
		if got, err := ask(t, from, protocol, addr); (err == nil) != want {
			t.Errorf("from %q to %s by %s: %q, %v, want an answer: %t", from, addr, protocol, got, err, want)
		}
	}
	all := func() {
		t.Helper()
		for _, from := range []string{"", b} {
			for _, port := range []string{"30080", "30081", "30082"} {
				check(from, "tcp", nodeAddr+":"+port, true)
				check(from, "tcp", "10.99.7.1:"+port, true)
			}
		}
		check("", "tcp", "127.0.0.1:30080", true)
		check("", "tcp", "[::1]:30080", true)
		check(other, "tcp", nodeAddr+":30080", false)
		check(other, "tcp", second+":30080", false)
		check(other, "tcp", "["+nodeAddr6+"]:30080", false)
		check(other, "tcp", nodeAddr+":30081", true)
		check(other, "tcp", second+":30081", false)
		check(other, "udp", nodeAddr+":30080", true)
		check(other, "udp", second+":30080", false)
		check(other, "tcp", second+":30082", true)
	}
	all()
	before, err := p.List()
	if err := errors.Join(err, p.Close()); err != nil {
		t.Fatal(err)
	}
	p = network.NewPublisher(n, network.PublisherOptions{})
	if after, err := p.List(); err != nil || !slices.Equal(before, after) {
		t.Errorf("taken over: %v, %v, want %v", after, err, before)
	}
	at("svc-1", model.TCP, 30080, "127.0.0.1")
	at("svc-2", model.TCP, 30081, nodeAddr)
	all()
	at("svc-1", model.TCP, 30080, "0.0.0.0") // opened
	check(other, "tcp", second+":30080", true)
	check(other, "tcp", "["+nodeAddr6+"]:30080", true)
	err = syncWith(p, network.Publication{
		Owner: "svc-4", Protocol: model.TCP, Port: 30083,
		To: netip.MustParseAddrPort("10.99.7.2:1"), At: netip.MustParseAddr("192.0.2.77"),
	})
	if model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "add it to the node, or") {
		t.Errorf("another host's address: %v, want INVALID with the next step", err)
	}
	if _, err := p.Sync(nil); err != nil {
		t.Fatal(err)
	}
	remove(t, n, a, b)
}
