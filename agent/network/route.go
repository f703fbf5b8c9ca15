package network

import (
	"cmp"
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

// hop is the next hop of a route. The zero value drops packets.
type hop struct {
	gateway netip.Addr // zero: link is the tunnel
	link    int
	source  netip.Addr // for the node's own packets; zero: the kernel chooses
	mtu     int        // 0: that of link
}

// foreign is a route that no Router has set.
type foreign struct {
	dst     netip.Prefix
	gateway netip.Addr
	text    string
}

// routeTable is the main table of routes.
type routeTable struct {
	ours    map[netip.Prefix]hop // set by a Router
	others  []foreign            // without default routes
	gateway netip.Addr           // of the preferred default route; zero: there is none
	tunnel  int                  // the index of this network's tunnel; 0: there is none
}

func readRoutes(tunnel int) (routeTable, error) {
	t := routeTable{ours: map[netip.Prefix]hop{}, tunnel: tunnel}
	all, err := dump.Routes(netlink.FAMILY_V4)
	if err != nil {
		return t, fmt.Errorf("list routes: %w", err)
	}
	for _, route := range all {
		dst, ok := destination(route)
		gateway, _ := netip.AddrFromSlice(route.Gw.To4())
		source, _ := netip.AddrFromSlice(route.Src.To4())
		switch {
		case !ok:
			t.gateway = cmp.Or(t.gateway, gateway)
		case route.Protocol != Protocol:
			t.others = append(t.others, foreign{dst: dst, gateway: gateway, text: describe(dst, route)})
		case route.Type == unix.RTN_BLACKHOLE:
			t.ours[dst] = hop{}
		case route.Gw != nil, route.LinkIndex == tunnel: // the rest are blocks of app addresses
			t.ours[dst] = hop{gateway, route.LinkIndex, source, route.MTU}
		}
	}
	return t, nil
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
		return fmt.Errorf("set the route %s: %w", describe(dst, *h.route(dst)), err)
	}
	return nil
}

// remove removes the route. It is no error if it is missing.
func (h hop) remove(dst netip.Prefix) error {
	if err := netlink.RouteDel(h.route(dst)); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("remove the route %s: %w", describe(dst, *h.route(dst)), err)
	}
	return nil
}

func (h hop) route(dst netip.Prefix) *netlink.Route {
	route := &netlink.Route{
		Dst:       ipNet(dst),
		Gw:        h.gateway.AsSlice(),
		LinkIndex: h.link,
		Src:       h.source.AsSlice(),
		MTU:       h.mtu,
		Protocol:  Protocol,
	}
	if h.link == 0 {
		route.Type = unix.RTN_BLACKHOLE
	}
	return route
}
