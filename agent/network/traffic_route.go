package network

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// routedBlocks records the routes that lead the blocks of app addresses to the bridge. With them, programs of the node
// call apps from the address of the bridge, and need no default route.
type routedBlocks struct {
	bridge int // its index; 0: the routes have to be checked
	wanted []netip.Prefix
	usable []netip.Prefix // without blocks that overlap a network of the node
	err    error
}

// routeBlocks sets the routes if the blocks or the bridge have changed.
func (n *Network) routeBlocks(bridge netlink.Link) {
	t, index := n.traffic, bridge.Attrs().Index
	var wanted []netip.Prefix
	if t.plan.HasApps() {
		wanted = t.plan.Directory().Cluster().Blocks
	}
	if t.blocks.bridge == index && slices.Equal(t.blocks.wanted, wanted) {
		return
	}
	all, err := dump.Routes(netlink.FAMILY_V4)
	errs := []error{err}
	usable := slices.DeleteFunc(slices.Clone(wanted), func(block netip.Prefix) bool {
		err := checkBlock(block, all)
		errs = append(errs, err)
		return err != nil
	})
	present := map[netip.Prefix]bool{}
	for _, route := range all {
		if dst, ok := destination(route); ok && route.Protocol == Protocol && route.LinkIndex == index {
			present[dst] = true
			if !slices.Contains(usable, dst) {
				errs = append(errs, netlink.RouteDel(blockRoute(dst, index)))
			}
		}
	}
	for _, block := range usable {
		if present[block] {
			continue
		}
		// Appended, because another agent on this machine may have the same route.
		if err := netlink.RouteAppend(blockRoute(block, index)); err != nil && !errors.Is(err, unix.EEXIST) {
			errs = append(errs, fmt.Errorf("route the app addresses %s to the bridge: %w", block, err))
		}
	}
	t.blocks = routedBlocks{index, wanted, usable, errors.Join(errs...)}
}

// checkBlock returns an error if the node uses addresses of a block for something else.
func checkBlock(block netip.Prefix, routes []netlink.Route) error {
	for _, route := range routes {
		dst, ok := destination(route)
		summary := route.Gw != nil && dst.Bits() < block.Bits()
		if ok && route.Protocol != Protocol && dst.Overlaps(block) && !summary {
			return fmt.Errorf("the app addresses %s overlap this node's route %s: %s",
				block, describe(dst, route), remedy(route))
		}
	}
	return nil
}

func blockRoute(block netip.Prefix, bridge int) *netlink.Route {
	return &netlink.Route{
		Dst:       ipNet(block),
		LinkIndex: bridge,
		Scope:     netlink.SCOPE_LINK,
		Protocol:  Protocol,
	}
}

// holdBridge keeps a bridge while the cluster has apps, also on a node without instances.
func (n *Network) holdBridge() error {
	t := n.traffic
	if !t.plan.HasApps() || !t.subnet.IsValid() {
		return n.releaseBridge()
	}
	t.holdsBridge = true
	_, err := netlink.LinkByName(n.Bridge())
	if isNotFound(err) {
		_, err = n.bridge(netip.PrefixFrom(t.subnet.Addr().Next(), t.subnet.Bits()))
	}
	return err
}

// releaseBridge removes a bridge that only holdBridge has kept.
func (n *Network) releaseBridge() error {
	if !n.traffic.holdsBridge {
		return nil
	}
	n.traffic.holdsBridge = false
	return n.removeEmptyBridge()
}
