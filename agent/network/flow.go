package network

import (
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/agent/network/internal/traffic"
	"github.com/muster-cloud/muster/model"
)

// The kernel applies NAT rules only to the first packet of a flow and treats the others like it. A UDP flow lasts as
// long as datagrams are sent. A flow that began before its rule was added would never be forwarded, so such flows are
// removed from the kernel's connection tracking. Their next packet begins a new flow.

// forgetFlows removes the flows that match a filter.
func forgetFlows(filters ...netlink.CustomConntrackFilter) {
	if len(filters) > 0 {
		// If this fails, flows expire when their senders stop.
		_, _ = dump.Repeat(func() (uint, error) {
			return netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, filters...)
		})
	}
}

// datagramPorts has UDP publications by their port.
type datagramPorts map[int]Publication

func datagramPortsOf(all []Publication) datagramPorts {
	ports := datagramPorts{}
	for _, p := range all {
		if p.Protocol == model.UDP {
			ports[p.Port] = p
		}
	}
	return ports
}

// find returns the publication of the port to which a flow is sent.
func (d datagramPorts) find(flow *netlink.ConntrackFlow) (Publication, bool) {
	p, ok := d[int(flow.Forward.DstPort)]
	return p, ok && flow.Forward.Protocol == unix.IPPROTO_UDP
}

// forwardedFlows selects the UDP flows that were forwarded to the publications.
type forwardedFlows datagramPorts

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f forwardedFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	p, ok := datagramPorts(f).find(flow)
	return ok && p.answers(flow)
}

// missedFlows selects the UDP flows to published ports that do not reach their instances.
type missedFlows datagramPorts

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f missedFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	p, ok := datagramPorts(f).find(flow)
	return ok && !p.answers(flow) && isOwn(flow.Forward.DstIP)
}

// answers reports whether a flow leads to one of the targets.
func (p Publication) answers(flow *netlink.ConntrackFlow) bool {
	addr, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
	return slices.Contains(p.targets(), netip.AddrPortFrom(addr.Unmap(), flow.Reverse.SrcPort))
}

// missedBy returns filters for the UDP flows that began before the rules for these publications were added.
func missedBy(all []Publication) []netlink.CustomConntrackFilter {
	if ports := datagramPortsOf(all); len(ports) > 0 {
		return []netlink.CustomConntrackFilter{missedFlows(ports)}
	}
	return nil
}

// openFlows selects flows that left the cluster with an instance's own address, because they began before the
// masquerading rule was added. Answers cannot reach them. Established TCP connections are not selected.
type openFlows masquerade

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f openFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	from, _ := netip.AddrFromSlice(flow.Forward.SrcIP)
	to, _ := netip.AddrFromSlice(flow.Forward.DstIP)
	if !f.own.Contains(from.Unmap()) || !flow.Reverse.DstIP.Equal(flow.Forward.SrcIP) {
		return false
	}
	if slices.ContainsFunc(f.inside, func(p netip.Prefix) bool { return p.Contains(to.Unmap()) }) || isOwn(flow.Forward.DstIP) {
		return false
	}
	return canRestart(flow)
}

// strayFlows selects the flows to some apps that lead to none of their targets, except established TCP connections.
type strayFlows struct {
	apps map[netip.Addr]bool
	plan *traffic.Plan
}

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f strayFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	app, _ := netip.AddrFromSlice(flow.Forward.DstIP)
	target, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
	return f.apps[app.Unmap()] && canRestart(flow) && !slices.Contains(f.plan.Targets(app.Unmap()), target.Unmap())
}

// canRestart reports whether the next packet of a flow can begin a new one.
func canRestart(flow *netlink.ConntrackFlow) bool {
	const synSent = 1 // TCP_CONNTRACK_SYN_SENT
	tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	return flow.Forward.Protocol != unix.IPPROTO_TCP || ok && tcp.State == synSent
}

// isOwn reports whether an address belongs to this node.
func isOwn(ip net.IP) bool {
	addr, _ := netip.AddrFromSlice(ip)
	return ip.IsLoopback() || isLocal(addr.Unmap())
}
