package traffic

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// outsiders drops new connections from machines outside the cluster to the guarded instances of this node.
type outsiders struct {
	machines *ruleset.Set   // the addresses with which the other nodes have registered
	allowing []*ruleset.Set // for each allowed network, the instances that accept it
}

// addTo adds its sets and chains to a table that has those of the filter. Without a guard, the chains are empty.
func (o *outsiders) addTo(table *ruleset.Table, s site, f *filter) {
	var forward, source rules
	if c := s.Cluster(); c.GuardsOpen || c.Guarded && c.Filtered {
		o.machines.Replace(s.peerKeys())
		table.Sets = append(table.Sets, o.machines)

		forward.add(isEstablished(), accept())
		forward.add(inputName().is(nameKey(s.Bridge)), accept())
		forward.add(in(o.machines, sender()), accept())
		forward.add(isTranslated(), originalReceiver().outside(s.Blocks), accept()) // a published port
		if !c.GuardsOpen {
			forward.add(in(f.open, receiver()), accept())
		}
		forward = append(forward, o.addAllowed(table, s)...)
		for _, subnet := range s.Subnets {
			forward.add(sender().outside(s.instanceNetworks()), receiver().within(subnet), drop())
		}
		source = sourceRules(s, f)
	}
	table.Chains = append(table.Chains,
		filterChain("outsiders", nftables.ChainHookForward, beforeFilter, forward),
		natChain("own-source", nftables.ChainHookPostrouting, beforeSNAT, source))
}

func (s site) peerKeys() (keys []string) {
	for _, addr := range s.PeerAddresses {
		if addr.Is4() {
			keys = append(keys, addressKey(addr))
		}
	}
	return keys
}

// addAllowed returns the rules for the networks that projects allow, and adds their sets to a table.
func (o *outsiders) addAllowed(table *ruleset.Table, s site) (all rules) {
	receivers := map[netip.Prefix][]string{}
	for _, port := range s.Ports {
		if m := s.memberAt(port); m != nil {
			for _, network := range m.Outsiders {
				receivers[network] = append(receivers[network], addressKey(m.Address))
			}
		}
	}
	o.allowing = o.allowing[:min(len(o.allowing), len(receivers))]
	for k, network := range slices.SortedFunc(maps.Keys(receivers), netip.Prefix.Compare) {
		if k == len(o.allowing) {
			o.allowing = append(o.allowing, newSet("allowing-"+strconv.Itoa(k), nftables.TypeIPAddr))
		}
		o.allowing[k].Replace(receivers[network])
		all.add(sender().within(network), in(o.allowing[k], receiver()), accept())
	}
	table.Sets = append(table.Sets, o.allowing...)
	return all
}

// sourceRules give the address of the bridge to this node's own connections to guarded instances, if the kernel has
// chosen one by which other nodes would not recognise it.
func sourceRules(s site, f *filter) (all rules) {
	if len(s.Subnets) == 0 {
		return nil
	}
	known := s.instanceNetworks()
	if s.Address.Is4() {
		known = append(known, netip.PrefixFrom(s.Address, 32))
	}
	if !s.Cluster().GuardsOpen {
		all.add(notIn(f.closed, receiver()), accept())
	}
	for _, network := range s.instanceNetworks() {
		all.add(sender().outside(known), receiver().within(network), receiver().outside(s.Subnets), rule{
			&expr.Fib{Register: register, ResultADDRTYPE: true, FlagSADDR: true},
			&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)},
			&expr.Immediate{Register: register, Data: s.Subnets[0].Addr().Next().AsSlice()},
			translateTo(expr.NATTypeSourceNAT),
		})
	}
	return all
}
