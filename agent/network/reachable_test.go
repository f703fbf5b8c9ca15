package network_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// TestRouter_ProbesPublishedPorts closes ports to other hosts, and to nobody else.
func TestRouter_ProbesPublishedPorts(t *testing.T) {
	n, prefix := open(t)
	a := prefix + "-a"
	add(t, n, a, "10.99.7.2/24")
	wire(t, prefix+"-other")
	echo(t, a, "10.99.7.2:8080")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer p.Close()
	publish(t, p, "svc-1", model.TCP, 30080, "10.99.7.2:8080")
	publish(t, p, "svc-2", model.TCP, 30081, "10.99.7.2:8080")
	publish(t, p, "svc-3", model.TCP, 30082, "10.99.7.2:9") // nobody listens: that is for its checks to say
	publish(t, p, "svc-4", model.UDP, 30083, "10.99.7.2:8080")
	r := network.NewRouter(n, network.RouterOptions{Publisher: p})
	want := func(when, address string, want ...string) {
		t.Helper()
		var got []string
		for _, c := range r.Repair(t.Context(), address) {
			got = append(got, c.Code+" "+c.Object)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s it finds %q, want %q", when, got, want)
		}
	}
	want("when all is open", nodeAddr)
	run(t, "nft", "add table ip mine; add chain ip mine gate { type filter hook forward priority 0; }")
	run(t, "nft", "add rule ip mine gate meta l4proto tcp ct original proto-dst 30081 drop")
	want("with a port that is closed", nodeAddr, "PORT_UNREACHABLE svc-2")
	want("behind another router", "203.0.113.1", "PORT_UNREACHABLE svc-2")
	want("with callers of this node alone", "127.0.0.1")
	run(t, "nft", "add chain ip mine rest { type filter hook forward priority 1; policy drop; }")
	want("with a firewall that drops all", nodeAddr, "FORWARDING_DROPPED ", "PORT_UNREACHABLE svc-1", "PORT_UNREACHABLE svc-2")
	run(t, "nft", "delete table ip mine")
	want("when all is open again", nodeAddr)
	if _, err := p.Sync(nil); err != nil {
		t.Fatal(err)
	}
	want("when nothing is published", nodeAddr)
	remove(t, n, a)
}
