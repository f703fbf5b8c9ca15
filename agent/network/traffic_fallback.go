package network

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// fallback is the part of the anchor that stands in for the tables of published ports and masquerading, from a firewall
// reload until their repair. Its chains come after theirs, and lead each port to its first target only. They also keep
// the kernel translating open connections, which it stops doing when the last NAT chain is gone.
type fallback struct {
	all     *ruleset.Set // protocol . port, for the node and its instances
	public  *ruleset.Set // the ports that other hosts reach at any address
	limited *ruleset.Set // address . protocol . port
}

func (n *Network) newFallback() fallback {
	newMap := func(name string, more ...nftables.SetDatatype) *ruleset.Set {
		m := n.portMap()
		m.Name = name
		m.KeyType = nftables.MustConcatSetType(append(more, nftables.TypeInetProto, nftables.TypeInetService)...)
		return ruleset.NewSet(*m)
	}
	return fallback{newMap("all-ports"), newMap("public-ports"), newMap("limited-ports", nftables.TypeIPAddr)}
}

func (f fallback) setPorts(ports []Publication) {
	all, public, limited := map[string]string{}, map[string]string{}, map[string]string{}
	for i, e := range elements(ports) {
		key, value := string(e.Key), string(e.Val)
		all[key] = value + e.Comment
		if at := ports[i].At; !at.IsValid() {
			public[key] = value
		} else if at.Is4() && !at.IsLoopback() {
			limited[string(at.AsSlice())+key] = value
		}
	}
	f.all.ReplaceMap(all)
	f.public.ReplaceMap(public)
	f.limited.ReplaceMap(limited)
}

// anchoredPorts returns the ports in the anchor of an earlier agent, which has the only record of them after a reload.
func (n *Network) anchoredPorts() (ports []Publication) {
	if n.traffic == nil {
		return nil
	}
	found, _ := n.traffic.writer.ReadElements(nftables.TableFamilyIPv4, n.traffic.fallback.all) // fails without anchor
	for _, e := range found {
		if p, ok := publicationOf(e); ok {
			ports = append(ports, p)
		}
	}
	return ports
}

// withFallback returns the tables of the anchor. plain is empty, or begins with the table of the ip family.
func (n *Network) withFallback(plain []ruleset.Table, subnets []netip.Prefix) []ruleset.Table {
	tables := slices.Clone(plain)
	if len(tables) == 0 {
		tables = []ruleset.Table{{Family: nftables.TableFamilyIPv4}}
	}
	f := n.traffic.fallback
	f.setPorts(n.want.ports)
	tables[0].Sets = slices.Concat(tables[0].Sets, []*ruleset.Set{f.all, f.public, f.limited})
	tables[0].Chains = slices.Concat(tables[0].Chains, n.fallbackChains(subnets), n.traffic.transitChains())
	return tables
}

func (n *Network) fallbackChains(subnets []netip.Prefix) []ruleset.Chain {
	f, fromBridge := n.traffic.fallback, interfaceIs(expr.MetaKeyIIFNAME, n.Bridge())
	named := func(s *ruleset.Set) *nftables.Set { return &nftables.Set{Name: s.Name()} }
	address := ruleset.Rule{&expr.Payload{DestRegister: first, Base: expr.PayloadBaseNetworkHeader, Offset: 16, Len: 4}}
	var source []ruleset.Rule
	if len(n.want.ports) > 0 {
		source = n.returnRules(subnets)
	}
	if n.want.masquerade != nil {
		source = append(source, n.want.masquerade.rules()...)
	}
	chain := func(name string, hook *nftables.ChainHook, at *nftables.ChainPriority, r ...ruleset.Rule) ruleset.Chain {
		return ruleset.Chain{
			Name:     "fallback-" + name,
			Type:     nftables.ChainTypeNAT,
			Hook:     hook,
			Priority: *at + 20,
			Rules:    r,
		}
	}
	guard := chain("raw", nftables.ChainHookPrerouting, nftables.ChainPriorityRaw, n.loopbackGuard())
	guard.Type = nftables.ChainTypeFilter
	return []ruleset.Chain{
		guard,
		chain("prerouting", nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest,
			slices.Concat(fromBridge, toThisNode(), lookUp(named(f.all))),
			slices.Concat(toThisNode(), lookUp(named(f.public))),
			slices.Concat(toThisNode(), address, lookUpFrom(second, named(f.limited)))),
		chain("output", nftables.ChainHookOutput, nftables.ChainPriorityNATDest,
			slices.Concat(toThisNode(), lookUp(named(f.all)))),
		chain(postrouting, nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource, source...),
	}
}
