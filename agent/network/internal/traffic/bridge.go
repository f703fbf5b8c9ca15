package traffic

import (
	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// bridge has the sets of the bridge family. Its chains see the frames of all bridges of the machine, and not every
// kernel can match the name of a bridge, so they match ports.
type bridge struct {
	ports     *ruleset.Set
	macs      *ruleset.Set // port . MAC address
	addresses *ruleset.Set // port . IP address
	routers   *ruleset.Set // ports that may also send from addresses outside of the cluster
	closed    *ruleset.Set // ports that are not known to be open
}

func newBridge() bridge {
	return bridge{
		ports:     newSet("ports", nftables.TypeIFName),
		macs:      newSet("macs", nftables.TypeIFName, nftables.TypeEtherAddr),
		addresses: newSet("addresses", nftables.TypeIFName, nftables.TypeIPAddr),
		routers:   newSet("routers", nftables.TypeIFName),
		closed:    newSet("closed", nftables.TypeIFName),
	}
}

func (b *bridge) updateSite(s site) {
	var ports, macs, addresses, routers, closed []string
	for _, port := range s.Ports {
		name, m := nameKey(port.Name), s.memberAt(port)
		ports = append(ports, name)
		if m == nil || m.Closed {
			closed = append(closed, name)
		}
		if m == nil {
			continue
		}
		addresses = append(addresses, name+addressKey(m.Address))
		for _, mac := range port.MACs {
			macs = append(macs, name+padKey(mac))
		}
		if m.Routes {
			routers = append(routers, name)
		}
	}
	b.ports.Replace(ports)
	b.macs.Replace(macs)
	b.addresses.Replace(addresses)
	b.routers.Replace(routers)
	b.closed.Replace(closed)
}

// table returns the table of the bridge family. open has the addresses on this node that everybody may reach.
func (b *bridge) table(s site, open *ruleset.Set) ruleset.Table {
	b.updateSite(s)
	sets := []*ruleset.Set{b.ports}
	ip, unicast := carries(unix.ETH_P_IP), packetType().isByte(unix.PACKET_OTHERHOST)
	var prerouting, forward rules
	prerouting.add(notIn(b.ports, inputName()), accept())
	if s.Cluster().Filtered {
		sets = append(sets, b.macs, b.addresses, b.routers, b.closed, open)
		prerouting = append(prerouting, b.bindingRules(s)...)
		for _, subnet := range s.Subnets {
			// Also in a broadcast frame, from which the receiver would accept a datagram.
			prerouting.add(ip, receiver().within(subnet), notIn(open, receiver()), passToNode(s))
			prerouting.add(unicast, in(b.closed, inputName()), ip, receiver().within(subnet), passToNode(s))
		}

		forward.add(carries(unix.ETH_P_ARP), accept())
		// br_netfilter bridges a packet after translating it, and applies the filter of the ip family.
		forward.add(ip, in(b.addresses, outputName(), receiver()), accept())
		forward.add(in(b.closed, outputName()), drop())
		forward.add(in(b.closed, inputName()), drop())
	}
	if !s.KeepBridging {
		for _, subnet := range s.Subnets { // other packets have an instance as their gateway
			prerouting.add(unicast, ip, sender().within(subnet), receiver().within(subnet), passToNode(s))
		}
	}
	return ruleset.Table{Family: nftables.TableFamilyBridge, Sets: sets, Chains: []ruleset.Chain{
		filterChain("prerouting", nftables.ChainHookPrerouting, beforeBridging, prerouting),
		filterChain("forward", nftables.ChainHookForward, beforeBridging, forward),
	}}
}

// bindingRules drop frames with the addresses of another sender.
func (b *bridge) bindingRules(s site) (all rules) {
	all.add(notIn(b.macs, inputName(), senderMAC()), drop())
	// Nested tags of VLAN 0 would hide a packet from these rules, and the receiver removes them.
	all.add(carries(unix.ETH_P_8021Q), drop())
	all.add(carries(unix.ETH_P_8021AD), drop())
	all.add(carries(unix.ETH_P_ARP), notIn(b.addresses, inputName(), arpSender()), drop())
	unbound := join(carries(unix.ETH_P_IP), notIn(b.addresses, inputName(), sender()))
	all.add(unbound, notIn(b.routers, inputName()), drop())
	for _, network := range s.instanceNetworks() {
		all.add(unbound, sender().within(network), drop())
	}
	return all
}

// passToNode addresses a frame to the bridge itself, so that the node routes its packet.
func passToNode(s site) rule {
	return join(rule{
		&expr.Immediate{Register: register, Data: []byte{unix.PACKET_HOST}},
		&expr.Meta{Key: expr.MetaKeyPKTTYPE, SourceRegister: true, Register: register},
		&expr.Immediate{Register: register, Data: s.MAC},
		&expr.Payload{
			OperationType:  expr.PayloadWrite,
			SourceRegister: register,
			Base:           expr.PayloadBaseLLHeader,
			Len:            uint32(len(s.MAC)),
		},
	}, accept())
}
