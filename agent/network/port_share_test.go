package network_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
)

// TestPublisher_SpreadsAPort forwards a port to changing sets of three machines, over TCP and UDP, IPv4 and IPv6.
func TestPublisher_SpreadsAPort(t *testing.T) {
	n, prefix := open(t)
	to := map[string]netip.AddrPort{}
	for k, name := range []string{"a", "b", "c"} {
		add(t, n, prefix+name, fmt.Sprintf("10.99.7.%d/24", k+2))
		defer remove(t, n, prefix+name)
		to[name] = netip.MustParseAddrPort(fmt.Sprintf("10.99.7.%d:8080", k+2))
		echo(t, prefix+name, to[name].String())
	}
	wire(t, prefix+"-other")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer func() { _ = p.Close() }()
	for _, names := range [][]string{{"a", "b"}, {"a", "b", "c"}, {"b", "c"}, {"c"}} {
		var others []netip.AddrPort
		for _, name := range names[1:] {
			others = append(others, to[name])
		}
		for _, protocol := range []model.PortProtocol{model.TCP, model.UDP} {
			want := network.Publication{Owner: "app", Protocol: protocol, Port: 80, To: to[names[0]], Also: network.TargetsOf(others...)}
			if err := syncWith(p, want); err != nil {
				t.Fatal(err)
			}
			for _, addr := range []string{nodeAddr + ":80", "[" + nodeAddr6 + "]:80"} {
				seen := map[string]bool{}
				for k := 0; k < 100 && (k < load.Size(20, 100) || len(seen) < len(names)); k++ {
					answer, err := ask(t, prefix+"-other", strings.ToLower(string(protocol)), addr)
					if err != nil {
						t.Fatalf("%s %s with %v: %v", protocol, addr, names, err)
					}
					seen[answer[len(prefix):len(prefix)+1]] = true
				}
				if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, names) {
					t.Errorf("%s %s is answered by %v, want %v", protocol, addr, got, names)
				}
			}
			want.Owner = "other"
			if err := p.Available(want); model.CodeOf(err) != model.Conflict {
				t.Errorf("for another owner: %v", err)
			}
		}
		before, _ := p.List()
		_ = p.Close()
		p = network.NewPublisher(n, network.PublisherOptions{})
		if after, err := p.List(); err != nil || !slices.Equal(before, after) {
			t.Errorf("adopted: %v, %v, want %v", after, err, before)
		}
	}
}
