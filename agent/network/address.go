package network

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// Ranks of network interfaces. Other machines most likely reach the addresses of the lowest rank.
const (
	rankDefault = iota // it has the default route
	rankOther
	rankTunnel
)

// HostAddresses returns the IP addresses at which other machines may reach this one, the most likely first: those of
// the interface with the default route, then of other interfaces, then of tunnels, and of each interface IPv4 before
// IPv6. Addresses of loopback and of bridges that only connect containers or virtual machines are left out.
func HostAddresses() ([]netip.Addr, error) {
	links, err := dump.Links()
	if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", err)
	}
	main, err := defaultLink()
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(links, func(a, b netlink.Link) int { return cmp.Compare(rank(a, main), rank(b, main)) })
	var found []netip.Addr
	for _, link := range links {
		index, flags := link.Attrs().Index, link.Attrs().Flags
		if flags&net.FlagUp == 0 || flags&net.FlagLoopback != 0 || index != main && isInner(link, links) {
			continue
		}
		if anyTunnel().MatchString(link.Attrs().Name) {
			continue
		}
		own, err := addressesOf(link)
		if err != nil {
			return nil, err
		}
		found = append(found, own...)
	}
	return found, nil
}

// addressesOf returns the permanent addresses of an interface that other machines can reach.
func addressesOf(link netlink.Link) (found []netip.Addr, err error) {
	for family, unusable := range map[int]int{
		netlink.FAMILY_V4: 0,
		netlink.FAMILY_V6: unix.IFA_F_TENTATIVE | unix.IFA_F_DEPRECATED | unix.IFA_F_TEMPORARY,
	} {
		own, err := dump.Addresses(link, family)
		if err != nil {
			return nil, fmt.Errorf("list the addresses of %s: %w", link.Attrs().Name, err)
		}
		for _, a := range own {
			if addr, ok := netip.AddrFromSlice(a.IP); ok && a.Flags&unusable == 0 && addr.Unmap().IsGlobalUnicast() {
				found = append(found, addr.Unmap())
			}
		}
	}
	slices.SortStableFunc(found, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	return found, nil
}

func rank(link netlink.Link, main int) int {
	switch {
	case link.Attrs().Index == main:
		return rankDefault
	case link.Type() == "wireguard", link.Type() == "tuntap", link.Type() == "tun":
		return rankTunnel
	}
	return rankOther
}

// defaultLink returns the index of the interface with the preferred default route; 0: there is no default route.
func defaultLink() (int, error) {
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		all, err := dump.Routes(family)
		if err != nil {
			return 0, fmt.Errorf("list routes: %w", err)
		}
		var best *netlink.Route
		for k, route := range all {
			if ones := prefixLength(route.Dst); ones != 0 || route.Type != unix.RTN_UNICAST || best != nil && best.Priority <= route.Priority {
				continue
			}
			best = &all[k]
		}
		switch {
		case best != nil && best.LinkIndex != 0:
			return best.LinkIndex, nil
		case best != nil && len(best.MultiPath) > 0:
			return best.MultiPath[0].LinkIndex, nil
		}
	}
	return 0, nil
}

func prefixLength(n *net.IPNet) int {
	if n == nil {
		return 0
	}
	ones, _ := n.Mask.Size()
	return ones
}

// isInner reports whether an interface is a bridge that connects only containers and virtual machines.
func isInner(link netlink.Link, all []netlink.Link) bool {
	if link.Type() != "bridge" {
		return false
	}
	return !slices.ContainsFunc(all, func(port netlink.Link) bool {
		kind := port.Type()
		return port.Attrs().MasterIndex == link.Attrs().Index && kind != "veth" && kind != "tuntap" && kind != "tun"
	})
}
