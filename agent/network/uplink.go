package network

import (
	"fmt"
	"net"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// The MTU of instances on a node without an uplink, and the minimum for all instances, in bytes.
const defaultMTU, leastMTU = 1500, 576

// uplinkMTU returns the MTU for instances: the smallest MTU of the interfaces with a default route or a route to
// another node. With a larger MTU, peers would send packets that the uplink drops silently, and connections would hang.
func uplinkMTU() (int, error) {
	routes, err := dump.Routes(netlink.FAMILY_V4)
	if err != nil {
		return 0, fmt.Errorf("list routes: %w", err)
	}
	least := 0
	consider := func(mtu int) {
		if mtu > 0 && (least == 0 || mtu < least) {
			least = mtu
		}
	}
	seen := map[int]bool{}
	for _, route := range routes {
		_, narrow := destination(route)
		if route.Type != unix.RTN_UNICAST || narrow && route.Protocol != Protocol {
			continue
		}
		// Tunnels and narrow paths come and go, and their routes have their own MTU.
		if route.Protocol != Protocol {
			consider(route.MTU)
		} else if route.Src != nil {
			continue
		}
		links := []int{route.LinkIndex}
		for _, hop := range route.MultiPath {
			links = append(links, hop.LinkIndex)
		}
		for _, index := range links {
			if index == 0 || seen[index] {
				continue
			}
			seen[index] = true
			if link, err := netlink.LinkByIndex(index); err == nil && link.Attrs().Flags&net.FlagLoopback == 0 {
				consider(link.Attrs().MTU)
			}
		}
	}
	if least == 0 {
		return defaultMTU, nil
	}
	return max(least, leastMTU), nil
}
