package network

import (
	"fmt"
	"net/netip"
	"regexp"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/model"
)

// Check returns CONFLICT if the subnet overlaps a route of the node, and names that route. It ignores default routes,
// routes of the network's own interfaces, and routes with Protocol, because a Router removes obsolete ones. It also
// ignores routes of the main table that are wider than /16, unless the node itself is in that network.
func (n *Network) Check(subnet netip.Prefix) error {
	subnet = subnet.Masked()
	own := 0
	if bridge, err := netlink.LinkByName(n.Bridge()); err == nil {
		own = bridge.Attrs().Index
	} else if !isNotFound(err) {
		return fmt.Errorf("look for bridge %s: %w", n.Bridge(), err)
	}
	// All tables, because VPNs use policy routing.
	routes, err := dump.Repeat(func() ([]netlink.Route, error) {
		return netlink.RouteListFiltered(netlink.FAMILY_V4,
			&netlink.Route{Table: unix.RT_TABLE_UNSPEC}, netlink.RT_FILTER_TABLE)
	})
	if err != nil {
		return fmt.Errorf("list routes: %w", err)
	}
	tunnel := n.tunnelIndex()
	for _, route := range routes {
		if own != 0 && route.LinkIndex == own || tunnel != 0 && route.LinkIndex == tunnel || route.Protocol == Protocol {
			continue
		}
		dst, ok := destination(route)
		yields := route.Table == unix.RT_TABLE_MAIN && route.Protocol != unix.RTPROT_KERNEL && isBlanket(dst, subnet)
		if ok && dst.Overlaps(subnet) && !yields {
			return model.Errorf(model.Conflict, "the network %s of this node's instances overlaps its route %s: %s",
				subnet, describe(dst, route), remedy(route))
		}
	}
	return nil
}

// isBlanket reports whether a route covers a subnet only as a part of a whole range, as that of a VPN for 10.0.0.0/8
// does. Like a default route, it yields to the subnet's own.
func isBlanket(dst, subnet netip.Prefix) bool { return dst.Bits() < min(16, subnet.Bits()) }

// anyBridge matches the names of bridges that agents create.
var anyBridge = regexp.MustCompile(`^mb[0-9a-f]{12}$`)

// remedy returns the next step for a conflicting route. It must not harm the instances of another agent.
func remedy(route netlink.Route) string {
	link, err := netlink.LinkByIndex(route.LinkIndex)
	if err != nil || link.Type() != "bridge" || !anyBridge.MatchString(link.Attrs().Name) {
		return "choose another network for the cluster with --instance-network, or remove the route"
	}
	return "the route belongs to another muster on this machine; choose another network for this cluster with " +
		"--instance-network. If the other muster was deleted, remove what it left: muster doctor --remove-leftovers"
}

func describe(dst netip.Prefix, route netlink.Route) string {
	text := dst.String()
	if route.Gw != nil {
		text += " via " + route.Gw.String()
	}
	if link, err := netlink.LinkByIndex(route.LinkIndex); err == nil {
		text += " dev " + link.Attrs().Name
	}
	return text
}
