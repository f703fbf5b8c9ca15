package network_test

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// TestPublisher_SyncsTheLargestList moves model.MaxPorts ports from one machine over both to the other, as a rollout
// does. That needs more than one netlink attribute and the default buffers of a socket can hold.
func TestPublisher_SyncsTheLargestList(t *testing.T) {
	n, prefix := open(t)
	to := map[rune]netip.AddrPort{}
	for k, name := range "ab" {
		add(t, n, prefix+string(name), fmt.Sprintf("10.99.7.%d/24", k+2))
		defer remove(t, n, prefix+string(name))
		to[name] = netip.MustParseAddrPort(fmt.Sprintf("10.99.7.%d:8080", k+2))
		echo(t, prefix+string(name), to[name].String())
	}
	wire(t, prefix+"-other")
	process, err := net.Listen("tcp4", ":5001")
	if err != nil {
		t.Fatal(err)
	}
	defer process.Close()
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer func() { _ = p.Close() }()
	for _, names := range []string{"a", "ab", "ab", "b"} {
		var wanted []network.Publication
		for k := range model.MaxPorts {
			one := network.Publication{
				Owner:    strings.Repeat("o", model.MaxNameBytes),
				Protocol: []model.PortProtocol{model.TCP, model.UDP}[k%2],
				Port:     5000 + k/2,
				To:       to[rune(names[0])],
			}
			if len(names) > 1 {
				one.Also = network.TargetsOf(to['b'])
			}
			if one.Port < 5499 {
				one.At = netip.MustParseAddr("127.0.0.1")
			}
			wanted = append(wanted, one)
		}
		rival := wanted[0]
		rival.Owner = "rival"
		began := time.Now()
		refused, err := p.Sync(append(wanted, rival))
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("to %s in %s", names, time.Since(began))
		for k, err := range refused {
			if taken := k == 2 || k == model.MaxPorts; taken != (err != nil) {
				t.Fatalf("publication %d: %v", k, err)
			}
		}
		for _, protocol := range []string{"tcp", "udp"} {
			seen := map[byte]bool{}
			for k := 0; k < 10 || len(seen) < len(names); k++ {
				answer, err := ask(t, prefix+"-other", protocol, nodeAddr+":5499")
				if err != nil || k == 200 || strings.IndexByte(names, answer[len(prefix)]) < 0 {
					t.Fatalf("%s to %s, request %d: %q, %v", protocol, names, k, answer, err)
				}
				seen[answer[len(prefix)]] = true
			}
		}
		for _, port := range []string{":5000", ":5498"} {
			if answer, err := ask(t, prefix+"-other", "tcp", nodeAddr+port); err == nil {
				t.Errorf("another host reaches 127.0.0.1%s: %s", port, answer)
			}
		}
		if got, err := p.List(); err != nil || !slices.Equal(got, slices.Delete(wanted, 2, 3)) {
			t.Errorf("it lists %d ports: %v", len(got), err)
		}
	}
	if _, err := p.Sync(nil); err != nil || strings.Contains(portTables(t), "-ports") {
		t.Errorf("after the removal: %v, %s", err, portTables(t))
	}
	if err := p.Available(network.Publication{Protocol: model.UDP, Port: 5499}); err != nil {
		t.Error(err)
	}
}
