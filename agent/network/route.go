package network

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// Protocol marks the routes that a Router sets: `ip route show proto 213` lists them. No routing daemon uses this
// number.
const Protocol = 213

// hop is the next hop of a route.
type hop struct {
	gateway netip.Addr
	link    int
}

// foreign is a route that no Router has set.
type foreign struct {
	dst  netip.Prefix
	text string
}

// routes returns the routes of the main table: those set by a Router, and all others except default routes.
func routes() (ours map[netip.Prefix]hop, others []foreign, err error) {
	all, err := dump.Routes(netlink.FAMILY_V4)
	if err != nil {
		return nil, nil, fmt.Errorf("list routes: %w", err)
	}
	ours = map[netip.Prefix]hop{}
	for _, route := range all {
		dst, ok := destination(route)
		switch {
		case !ok:
		case route.Protocol == Protocol && route.Gw == nil: // a block of app addresses
		case route.Protocol == Protocol:
			gateway, _ := netip.AddrFromSlice(route.Gw)
			ours[dst] = hop{gateway: gateway.Unmap(), link: route.LinkIndex}
		default:
			others = append(others, foreign{dst: dst, text: describe(dst, route)})
		}
	}
	return ours, others, nil
}

// destination returns the destination of a route; false: it is a default route. VPNs that take all traffic set two
// routes, one for each half of the addresses. These count as default routes.
func destination(route netlink.Route) (netip.Prefix, bool) {
	if route.Dst == nil {
		return netip.Prefix{}, false
	}
	addr, ok := netip.AddrFromSlice(route.Dst.IP)
	bits, _ := route.Dst.Mask.Size()
	return netip.PrefixFrom(addr.Unmap(), bits), ok && bits > 1
}

// hopOf returns the next hop to a node in one of this node's networks; nil: the address belongs to this machine, and
// needs no route.
func hopOf(addr netip.Addr) (*hop, error) {
	found, err := netlink.RouteGetWithOptions(addr.AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	if err == nil && len(found) == 0 {
		err = unix.EHOSTUNREACH
	}
	if err != nil {
		return nil, fmt.Errorf("this node has no route to its address %s: %w", addr, err)
	}
	route := found[0]
	_, direct := destination(route)
	switch {
	case route.Type == unix.RTN_LOCAL:
		return nil, nil
	case route.Type != unix.RTN_UNICAST || route.Gw != nil || route.Via != nil || len(route.MultiPath) > 0 || !direct:
		return nil, fmt.Errorf("its address %s is not in a network of this node: add the routes between the two nodes yourself", addr)
	}
	return &hop{gateway: addr, link: route.LinkIndex}, nil
}

// set adds the route, or replaces an existing one.
func (h hop) set(dst netip.Prefix) error {
	if err := netlink.RouteReplace(h.route(dst)); err != nil {
		return fmt.Errorf("route %s via %s: %w", dst, h.gateway, err)
	}
	return nil
}

// remove removes the route. It is no error if it is missing.
func (h hop) remove(dst netip.Prefix) error {
	if err := netlink.RouteDel(h.route(dst)); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("remove the route %s via %s: %w", dst, h.gateway, err)
	}
	return nil
}

func (h hop) route(dst netip.Prefix) *netlink.Route {
	return &netlink.Route{Dst: ipNet(dst), Gw: h.gateway.AsSlice(), LinkIndex: h.link, Protocol: Protocol}
}
