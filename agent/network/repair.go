package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// repairError is a problem that the agent cannot repair, with the command that does.
type repairError struct {
	err error
	fix string
}

func (e *repairError) Error() string { return e.err.Error() }
func (e *repairError) Unwrap() error { return e.err }

// Repair compares the node's network with the desired state and repairs what other programs have changed: the bridge
// and its address, the instances' interfaces and their MTU, kernel settings, masquerading and published ports. It
// returns a description of each repair. If nothing has changed, it only reads.
func (n *Network) Repair() (repaired []string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.adoptRules()
	links, err := dump.Links()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	machines, bridge, err := n.interfaces(links)
	if err != nil {
		return nil, err
	}
	if n.traffic != nil {
		n.traffic.setMachines(machines)
	}
	if len(machines) > 0 {
		if repaired, err = n.repairLinks(machines, bridge); err != nil {
			return repaired, errors.Join(err, n.settleRules())
		}
	}
	before := n.done.repairs
	err = n.settleRules()
	if n.done.repairs != before {
		repaired = append(repaired, "the nftables rules")
	}
	return repaired, err
}

// interfaces returns the node's ends of the veth pairs by the names of their instances' machines, and the bridge; nil:
// there is none.
func (n *Network) interfaces(links []netlink.Link) (machines map[string]netlink.Link, bridge netlink.Link, err error) {
	byName := map[string]netlink.Link{}
	for _, link := range links {
		byName[link.Attrs().Name] = link
	}
	names, err := os.ReadDir(namespaces)
	if err != nil && !isNotFound(err) {
		return nil, nil, fmt.Errorf("list network namespaces: %w", err)
	}
	machines = map[string]netlink.Link{}
	for _, name := range names {
		if link := byName[n.Veth(name.Name())]; link != nil {
			machines[name.Name()] = link
		}
	}
	return machines, byName[n.Bridge()], nil
}

// repairLinks repairs the bridge and the instances' interfaces.
func (n *Network) repairLinks(machines map[string]netlink.Link, bridge netlink.Link) (repaired []string, err error) {
	if !n.want.address.IsValid() {
		for machine := range machines {
			if n.want.address, err = gatewayOf(machine); err == nil {
				break
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if bridge == nil {
		repaired = append(repaired, "the bridge "+n.Bridge())
		if bridge, err = n.bridge(n.want.address); err != nil {
			return nil, err
		}
	} else if err := n.repairBridge(bridge); err != nil {
		return nil, err
	}
	mtu, err := uplinkMTU()
	if err != nil {
		return repaired, err
	}
	var errs []error
	for machine, link := range machines {
		news, err := repairPair(machine, link, bridge, mtu)
		if news != "" {
			repaired = append(repaired, news)
		}
		errs = append(errs, err)
	}
	return repaired, errors.Join(errs...)
}

// repairPair connects an instance's interface to the bridge and sets the MTU of both ends.
func repairPair(machine string, link, bridge netlink.Link, mtu int) (repaired string, err error) {
	is := link.Attrs()
	if is.MasterIndex != bridge.Attrs().Index {
		repaired = "the interface of " + machine
		if err := errors.Join(netlink.LinkSetMaster(link, bridge), netlink.LinkSetHairpin(link, true)); err != nil {
			return "", fmt.Errorf("attach the interface of %s to the bridge: %w", machine, err)
		}
	}
	if is.Flags&net.FlagUp == 0 {
		repaired = "the interface of " + machine
		if err := netlink.LinkSetUp(link); err != nil {
			return "", fmt.Errorf("set the interface of %s up: %w", machine, err)
		}
	}
	if is.MTU == mtu {
		return repaired, nil
	}
	// The MTU of the node's end is set last: it is the one compared above, so a failure is retried.
	err = inside(machine, func(h *netlink.Handle, eth0 netlink.Link) error { return h.LinkSetMTU(eth0, mtu) })
	if err == nil {
		err = netlink.LinkSetMTU(link, mtu)
	}
	if err != nil {
		return repaired, fmt.Errorf("set the MTU of %s to %d: %w", machine, mtu, err)
	}
	return fmt.Sprintf("the MTU of %s, which is %d now", machine, mtu), nil
}

// inside runs fn with the eth0 of an instance.
func inside(machine string, fn func(*netlink.Handle, netlink.Link) error) error {
	ns, err := netns.GetFromPath(Namespace(machine))
	if err != nil {
		return err
	}
	defer ns.Close()
	h, err := netlink.NewHandleAt(ns)
	if err != nil {
		return err
	}
	defer h.Close()
	eth0, err := h.LinkByName("eth0")
	if err != nil {
		return err
	}
	return fn(h, eth0)
}

// gatewayOf returns the address of the bridge, as found in the default route of an instance.
func gatewayOf(machine string) (address netip.Prefix, err error) {
	err = inside(machine, func(h *netlink.Handle, eth0 netlink.Link) error {
		addrs, err := dump.Repeat(func() ([]netlink.Addr, error) { return h.AddrList(eth0, netlink.FAMILY_V4) })
		if err != nil {
			return err
		}
		routes, err := dump.Repeat(func() ([]netlink.Route, error) { return h.RouteList(eth0, netlink.FAMILY_V4) })
		if err != nil {
			return err
		}
		for _, route := range routes {
			gateway, ok := netip.AddrFromSlice(route.Gw)
			for _, addr := range addrs {
				if own := prefixOf(addr.IPNet); ok && own.Contains(gateway.Unmap()) {
					address = netip.PrefixFrom(gateway.Unmap(), own.Bits())
					return nil
				}
			}
		}
		return errors.New("it has no default route")
	})
	if err != nil {
		return address, fmt.Errorf("find the gateway of %s: %w", machine, err)
	}
	return address, nil
}
