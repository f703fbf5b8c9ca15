package network_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// TestNetwork_IsRepaired has others on the node break the network of a machine, and asks its published port.
func TestNetwork_IsRepaired(t *testing.T) {
	n, key, prefix := openKey(t)
	a, other := prefix+"-a", prefix+"-other"
	add(t, n, a, "10.99.7.2/24")
	wire(t, other)
	echo(t, a, "10.99.7.2:8080")
	p := network.NewPublisher(n, network.PublisherOptions{})
	defer p.Close()
	publish(t, p, "svc-1", model.TCP, 30080, "10.99.7.2:8080")
	own := netip.MustParsePrefix("10.99.7.0/24")
	if err := n.Masquerade(own, []netip.Prefix{own}); err != nil {
		t.Fatal(err)
	}
	repair := func(n *network.Network) []string {
		t.Helper()
		repaired, err := n.Repair()
		if err != nil {
			t.Fatal(err)
		}
		return repaired
	}
	answers := func(when string) {
		t.Helper()
		for from, at := range map[string]string{other: nodeAddr, "": "127.0.0.1"} {
			if got, err := ask(t, from, "tcp", at+":30080"); err != nil || !strings.HasPrefix(got, a) {
				t.Errorf("%s, from %q: %q, %v", when, from, got, err)
			}
		}
	}
	repair(n)
	rules := handles(t)
	bridge, mac := n.Bridge(), macOf(t, n.Bridge())
	for _, c := range []struct{ what, command string }{
		{"nothing", "true"},
		{"flushed rules", "nft flush ruleset"},
		{"a flushed chain", "nft flush chain ip muster-" + bridge + "-ports prerouting"},
		{"a lost port", "nft flush map ip muster-" + bridge + "-ports ports"},
		{"settings", "cd /proc/sys/net/ipv4 && echo 0 >ip_forward && echo 0 >conf/" + bridge + "/route_localnet"},
		{"a bridge that is down", "ip link set " + bridge + " down"},
		{"a bridge without address", "ip addr flush dev " + bridge},
		{"a machine off the bridge", "ip link set " + n.Veth(a) + " nomaster"},
		{"a deleted bridge", "ip link del " + bridge},
	} {
		t.Run(c.what, func(t *testing.T) {
			run(t, "sh", "-c", c.command)
			repair(n)
			answers("after the repair")
			if now := macOf(t, bridge); now != mac {
				t.Errorf("the gateway's MAC address was %s and is %s", mac, now)
			}
			repair(n) // finds that all is well
			if again := repair(n); len(again) != 0 {
				t.Errorf("it repairs what is right: %q", again)
			}
			if c.what == "nothing" && handles(t) != rules {
				t.Error("rules that were right were written again")
			}
		})
	}
	next, want := network.New(key), run(t, "nft", "list", "table", "ip", "muster-"+bridge)
	if repaired := repair(next); len(repaired) != 0 {
		t.Errorf("the next agent repairs what is right: %q", repaired)
	}
	run(t, "nft", "flush ruleset")
	repair(next)
	answers("after a repair by an agent that has not heard of its server")
	if got := run(t, "nft", "list", "table", "ip", "muster-"+bridge); got != want {
		t.Errorf("it masquerades with\n%s\nwant\n%s", got, want)
	}
	run(t, "ip", "link", "del", bridge)
	repair(network.New(key)) // as the next agent, which has not heard of its server yet
	if out := run(t, "ip", "-br", "addr", "show", bridge); !strings.Contains(out, "10.99.7.1/24") {
		t.Errorf("the next agent made the bridge %s", out)
	}
	if err := syncWithout(p, "svc-1"); err != nil {
		t.Fatal(err)
	}
	remove(t, n, a)
}

func macOf(t *testing.T, name string) string {
	t.Helper()
	link, err := netlink.LinkByName(name)
	if err != nil {
		t.Fatal(err)
	}
	return link.Attrs().HardwareAddr.String()
}

// TestNetwork_GatewayStaysWhenAMachineEnds: a bridge without a MAC address of its own has that of a machine.
func TestNetwork_GatewayStaysWhenAMachineEnds(t *testing.T) {
	n, prefix := open(t)
	var names []string
	for i := range 8 {
		names = append(names, fmt.Sprintf("%s-%d", prefix, i))
		add(t, n, names[i], fmt.Sprintf("10.99.7.%d/24", 2+i))
	}
	mac := macOf(t, n.Bridge())
	for _, name := range names {
		remove(t, n, name)
		if now := macOf(t, n.Bridge()); now != mac {
			t.Fatalf("when %s ended the gateway's MAC address changed from %s to %s", name, mac, now)
		}
	}
}

// TestNetwork_HasTheMTUOfTheUplink: peers send as much as a machine says that it takes, and the uplink drops the rest.
func TestNetwork_HasTheMTUOfTheUplink(t *testing.T) {
	n, prefix := open(t)
	a, b := prefix+"-a", prefix+"-b"
	add(t, n, a, "10.99.7.2/24")
	lan(t, prefix)
	run(t, "ip", "link", "set", "lan0", "mtu", "1400")
	run(t, "ip", "route", "add", "default", "via", "10.77.0.2")
	if _, err := n.Repair(); err != nil {
		t.Fatal(err)
	}
	add(t, n, b, "10.99.7.3/24")
	for _, machine := range []string{a, b} {
		within(t, machine, func() error {
			link, err := netlink.LinkByName("eth0")
			if err == nil && link.Attrs().MTU != 1400 {
				err = fmt.Errorf("%s has an MTU of %d", machine, link.Attrs().MTU)
			}
			return err
		})
	}
	remove(t, n, a, b)
}

// TestNetwork_FindsFirewallsThatDrop has the rules that well-known firewalls write for forwarded packets.
func TestNetwork_FindsFirewallsThatDrop(t *testing.T) {
	n, prefix := open(t)
	a := prefix + "-a"
	add(t, n, a, "10.99.7.2/24")
	far := lan(t, prefix)
	run(t, "ip", "-n", far, "route", "add", "default", "via", "10.77.0.1")
	echo(t, a, "10.99.7.2:8080")
	const policy = "add table ip x; add chain ip x f { type filter hook forward priority 0; policy drop; }; "
	for _, c := range []struct{ name, rules, who string }{
		{"a policy", "add table inet mine; add chain inet mine gate { type filter hook forward priority 0; policy drop; }", "the nftables chain inet mine gate"},
		{"a last rule", "add table ip mine; add chain ip mine gate { type filter hook forward priority 0; }; add rule ip mine gate counter drop", "the nftables chain ip mine gate"},
		{"a rule for input", policy + "add chain ip x in { type filter hook input priority 0; }; add chain ip x user; add rule ip x in jump user; add rule ip x user ip saddr 10.0.0.0/8 accept", "the nftables chain ip x f"},
		{"a rule that drops", policy + "add rule ip x f ip saddr 10.0.0.0/8 tcp dport 25 drop", "the nftables chain ip x f"},
		{"Docker", "add table ip filter; add chain ip filter DOCKER-USER; add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }; add rule ip filter FORWARD jump DOCKER-USER", "Docker"},
		{"firewalld", "add table inet firewalld; add chain inet firewalld filter_FORWARD { type filter hook forward priority 10; }; add rule inet firewalld filter_FORWARD reject with icmpx admin-prohibited", "firewalld"},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer run(t, "nft", "flush ruleset")
			run(t, "nft", c.rules)
			found, err := n.Droppers(t.Context())
			if err != nil || len(found) != 1 || found[0].Name != c.who {
				t.Fatalf("found %+v, %v, want %s", found, err, c.who)
			}
			if _, err := ask(t, far, "tcp", "10.99.7.2:8080"); err == nil {
				t.Error("the packet came through, so that the test shows nothing")
			}
			fix := found[0].Fix
			if !strings.HasPrefix(fix, "nft ") {
				fix = fmt.Sprintf("nft insert rule %[1]s iifname %[2]s accept && nft insert rule %[1]s oifname %[2]s accept", // what iptables and firewalld make of it
					map[string]string{"Docker": "ip filter DOCKER-USER", "firewalld": "inet firewalld filter_FORWARD"}[c.who], n.Bridge())
			}
			run(t, "sh", "-c", fix)
			if got, err := ask(t, far, "tcp", "10.99.7.2:8080"); err != nil || !strings.HasPrefix(got, a) {
				t.Errorf("after the fix: %q, %v", got, err)
			}
			if found, err := n.Droppers(t.Context()); err != nil || len(found) != 0 {
				t.Errorf("after the fix it finds %+v, %v", found, err)
			}
		})
	}
	for name, rules := range map[string]string{
		"a rule that is hard to read":    "add table ip x; add chain ip x f { type filter hook forward priority 0; policy drop; }; add rule ip x f meta l4proto tcp ct original proto-dst 81 drop; add rule ip x f oifname " + n.Bridge() + " accept",
		"a policy that accepts":          "add table ip x; add chain ip x f { type filter hook forward priority 0; }",
		"a rule for all bridges":         `add table ip x; add chain ip x f { type filter hook forward priority 0; policy drop; }; add rule ip x f oifname "mb*" accept`,
		"a rule for the network":         "add table ip x; add chain ip x f { type filter hook forward priority 0; policy drop; }; add rule ip x f ip saddr 10.99.0.0/16 accept",
		"a rule for part of the network": "add table ip x; add chain ip x f { type filter hook forward priority 0; policy drop; }; add rule ip x f ip saddr 10.99.0.0/20 accept",
		"a chain for input and forward":  policy + "add chain ip x in { type filter hook input priority 0; }; add chain ip x user; add rule ip x in jump user; add rule ip x f goto user; add rule ip x user ip saddr 10.0.0.0/8 accept",
		"IPv6 alone":                     "add table ip6 x; add chain ip6 x f { type filter hook forward priority 0; policy drop; }",
	} {
		run(t, "nft", rules)
		if found, err := n.Droppers(t.Context()); err != nil || len(found) != 0 {
			t.Errorf("with %s it finds %+v, %v", name, found, err)
		}
		run(t, "nft", "flush ruleset")
	}
	remove(t, n, a)
}

// TestNetwork_ReachesTheNextMachineOfAnAddress: the node has the MAC address of the one before in its ARP cache.
func TestNetwork_ReachesTheNextMachineOfAnAddress(t *testing.T) {
	n, prefix := open(t)
	other := prefix + "-other"
	add(t, n, other, "10.99.7.9/24") // the bridge stays
	for generation := range 4 {
		machine := fmt.Sprintf("%s-%d", prefix, generation)
		add(t, n, machine, "10.99.7.2/24")
		echo(t, machine, "10.99.7.2:8080")
		if got, err := ask(t, "", "tcp", "10.99.7.2:8080"); err != nil || !strings.HasPrefix(got, machine) {
			t.Fatalf("generation %d answers %q, %v", generation, got, err)
		}
		remove(t, n, machine)
	}
	remove(t, n, other)
}
