package network

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// bridge returns the bridge. It creates it if it is missing, sets it up and gives it the address.
func (n *Network) bridge(addr netip.Prefix) (netlink.Link, error) {
	if err := n.Check(addr); err != nil {
		return nil, err
	}
	name := n.Bridge()
	link, err := netlink.LinkByName(name)
	made := isNotFound(err)
	if made {
		attributes := netlink.LinkAttrs{Name: name, HardwareAddr: n.mac()}
		if err = netlink.LinkAdd(&netlink.Bridge{LinkAttrs: attributes}); err == nil {
			link, err = netlink.LinkByName(name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("bridge %s: %w", name, err)
	}
	n.want.address = addr
	if err := n.repairBridge(link); err != nil {
		return nil, err
	}
	if made {
		_ = n.settleRules() // Repair retries and reports the error; instances can start without the rules
	}
	return link, nil
}

// mac returns the fixed MAC address of the bridge. Without it, a bridge takes the lowest MAC address of its ports. That
// changes when the instance at that port ends, and all instances would lose their gateway for up to a minute.
func (n *Network) mac() net.HardwareAddr {
	if n.kept != nil {
		return n.kept.HardwareAddr
	}
	sum := sha256.Sum256([]byte("bridge\x00" + n.key))
	sum[0] = sum[0]&^1 | 2 // unicast, administered locally
	return sum[:6]
}

// repairBridge sets the bridge up, fixes its MAC address, adds its IP address and enables forwarding in the kernel.
func (n *Network) repairBridge(link netlink.Link) error {
	name := link.Attrs().Name
	if link.Attrs().Flags&net.FlagUp == 0 {
		if err := netlink.LinkSetUp(link); err != nil {
			return fmt.Errorf("set bridge %s up: %w", name, err)
		}
	}
	if n.kept == nil || n.kept.Index != link.Attrs().Index {
		// The bridge of an earlier agent keeps its present MAC address, because instances have it in their ARP caches.
		if err := netlink.LinkSetHardwareAddr(link, link.Attrs().HardwareAddr); err != nil {
			return fmt.Errorf("keep the MAC address of bridge %s: %w", name, err)
		}
		n.kept = &netlink.Bridge{LinkAttrs: *link.Attrs()}
		_ = netlink.LinkSetAlias(link, n.key) // for Keys; the kernel refuses keys above 255 bytes
	}
	addrs, err := dump.Addresses(link, netlink.FAMILY_V4)
	if err != nil {
		return fmt.Errorf("list the addresses of bridge %s: %w", name, err)
	}
	for _, addr := range addrs {
		if prefixOf(addr.IPNet) == n.want.address {
			return n.forward()
		}
	}
	if err := netlink.AddrReplace(link, &netlink.Addr{IPNet: ipNet(n.want.address)}); err != nil {
		return fmt.Errorf("set address %s of bridge %s: %w", n.want.address, name, err)
	}
	return n.forward()
}

// forward enables forwarding for instances. While ports are published, it also enables routing from the node's
// loopback.
func (n *Network) forward() error {
	if err := n.enableForwarding(); err != nil {
		return err
	}
	settings := []string{"conf/" + n.Bridge() + "/forwarding"}
	if len(n.want.ports) > 0 {
		settings = append(settings, "conf/"+n.Bridge()+"/route_localnet")
	}
	for _, setting := range settings {
		if err := enable(setting); err != nil {
			return err
		}
	}
	return nil
}

// enable sets an IPv4 setting of the kernel to 1 if it has another value.
func enable(setting string) error {
	path := "/proc/sys/net/ipv4/" + setting
	now, err := os.ReadFile(path)
	if err == nil && strings.TrimSpace(string(now)) != "1" {
		err = os.WriteFile(path, []byte("1"), 0)
	}
	if err != nil {
		return &repairError{
			err: errors.Join(errors.New("the kernel does not forward packets of instances"), err),
			fix: "sysctl -w net.ipv4." + strings.ReplaceAll(setting, "/", ".") + "=1",
		}
	}
	return nil
}

func prefixOf(n *net.IPNet) netip.Prefix {
	ip, _ := netip.AddrFromSlice(n.IP)
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(ip.Unmap(), bits)
}

// findBridge returns the bridge, or nil if it does not exist.
func (n *Network) findBridge() (netlink.Link, error) {
	link, err := netlink.LinkByName(n.Bridge())
	if err != nil && !isNotFound(err) {
		return nil, fmt.Errorf("look for bridge %s: %w", n.Bridge(), err)
	}
	return link, nil
}
