package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/nftables"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
	"github.com/muster-cloud/muster/agent/network/internal/traffic"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/text/lazy"
)

// anyAgentLink matches the names of the bridges, veth pairs, probes and tunnels of agents.
var anyAgentLink = lazy.Regexp(`^m[bvpw][0-9a-f]{12}$`)

// dockerLink matches Docker's bridges. They can exist before Docker turns forwarding on, and it filters them itself.
var dockerLink = lazy.Regexp(`^(docker0|docker_gwbridge|br-[0-9a-f]{12})$`)

// transitRecord lists the interfaces that forward packets only because muster has turned that on. Like the setting of
// the kernel, it holds until the next boot.
type transitRecord struct {
	Boot  string         `json:"boot"`
	Links []traffic.Link `json:"links"`
}

// transitGuard keeps the node from routing between those interfaces. Its table outlasts the bridge, as forwarding does.
type transitGuard struct {
	transitRecord
	path     string // empty: the key of the network is no directory
	unstored bool
	writer   *ruleset.Writer
}

func (n *Network) transitWriter() *ruleset.Writer {
	return ruleset.NewPlainWriter(n.table().Name + "-transit")
}

func (n *Network) loadTransit() transitGuard {
	g := transitGuard{writer: n.transitWriter()}
	if filepath.IsAbs(n.key) {
		g.path = filepath.Join(n.key, "forwarding.json")
	}
	boot := readSetting("kernel/random/boot_id")
	text, _ := os.ReadFile(g.path) // it is missing unless muster has turned forwarding on
	if json.Unmarshal(text, &g.transitRecord) != nil || g.Boot != boot {
		g.transitRecord = transitRecord{Boot: boot}
	}
	return g
}

// readSetting returns a setting of the kernel; "": it cannot be read.
func readSetting(name string) string {
	text, _ := os.ReadFile("/proc/sys/" + name)
	return strings.TrimSpace(string(text))
}

// enableForwarding turns forwarding on. The first time in a boot, it guards the present interfaces before.
func (n *Network) enableForwarding() error {
	if t := n.traffic; t != nil && t.transit.Links == nil && readSetting("net/ipv4/ip_forward") == "0" {
		links, err := dump.Links()
		if err != nil {
			return fmt.Errorf("list interfaces: %w", err)
		}
		t.transit.Links, t.transit.unstored = []traffic.Link{}, t.transit.path != ""
		for _, link := range links {
			is := link.Attrs()
			if is.Flags&net.FlagLoopback == 0 && !anyAgentLink().MatchString(is.Name) &&
				!dockerLink().MatchString(is.Name) && readSetting("net/ipv4/conf/"+is.Name+"/forwarding") != "1" {
				t.transit.Links = append(t.transit.Links, traffic.Link{Name: is.Name, Bridge: link.Type() == "bridge"})
			}
		}
		_ = errors.Join(t.transit.store(), t.writeTransit()) // Repair retries and reports the error
	}
	return enable("ip_forward")
}

func (g *transitGuard) store() error {
	if !g.unstored {
		return nil
	}
	text, _ := json.Marshal(g.transitRecord) // cannot fail for this type
	if replace.File(g.path, text) != nil {
		return fmt.Errorf("%s cannot be written", g.path) // the cause has a random name, unfit for a condition
	}
	g.unstored = false
	return nil
}

// guardedLinks returns the interfaces between which the node must not route.
func (t *trafficState) guardedLinks() []traffic.Link {
	if c := t.plan.Directory().Cluster(); !c.Guarded || slices.Contains(c.Routers, t.node) {
		return nil
	}
	return t.transit.Links
}

func (t *trafficState) transitChains() []ruleset.Chain {
	node := traffic.Node{Peers: t.peers}
	if t.subnet.IsValid() {
		node.Subnets = []netip.Prefix{t.subnet}
	}
	return t.plan.TransitChains(node, t.guardedLinks())
}

// writeTransit updates the table. That of an earlier agent stays until this one has a directory.
func (t *trafficState) writeTransit() error {
	if !t.hasDirectory {
		return nil
	}
	var tables []ruleset.Table
	if len(t.guardedLinks()) > 0 {
		tables = []ruleset.Table{{Family: nftables.TableFamilyIPv4, Chains: t.transitChains()}}
	}
	_, err := t.transit.writer.Write(nil, tables)
	return err
}
