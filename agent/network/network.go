package network

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

const namespaces = "/run/netns"

// Network is the bridge of one agent with the interfaces of its instances. Its methods are safe for concurrent use.
type Network struct {
	// Made is called after each step of Add with what was created: "bridge", "namespace" or "pair". It is for tests;
	// default: none.
	Made func(what, machine string)

	key       string
	mu        sync.Mutex // one change at a time
	want      desired
	done      settled
	confirmed confirmedPorts
	traffic   *trafficState // nil without a Router

	firewall firewall
	kept     *netlink.Bridge // the bridge whose MAC address has been fixed; nil: not done yet
}

// desired is the desired state of the node's network, without the interfaces of the instances.
type desired struct {
	address netip.Prefix // of the bridge, with its network; zero: not known yet

	masquerade      *masquerade // nil: nothing is masqueraded
	knowsMasquerade bool        // false: the table is left unchanged

	ports      []Publication
	knowsPorts bool // false: the table is left unchanged
}

// New returns the network of a key, such as the path of the state directory. The names of interfaces and tables are
// derived from the key. New creates nothing on the node.
func New(key string) *Network { return &Network{key: key} }

// Bridge returns the name of the bridge.
func (n *Network) Bridge() string { return n.name("mb") }

// Veth returns the name of the node's end of an instance's veth pair.
func (n *Network) Veth(machine string) string { return n.name("mv", machine) }

// name returns an interface name of 14 bytes. The kernel allows 15.
func (n *Network) name(prefix string, more ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(append(more, n.key), "\x00")))
	return prefix + hex.EncodeToString(sum[:6])
}

// Namespace returns the path of an instance's network namespace.
func Namespace(machine string) string { return filepath.Join(namespaces, machine) }

// Add creates the network namespace of an instance with lo and eth0 and connects it to the bridge. If the bridge is
// missing, Add creates it with the address gateway. Remains of an earlier machine with the same name are replaced. If
// Add fails, it removes what it created for the instance.
//
// Add calls created as soon as the namespace exists, still without eth0. That must not block.
func (n *Network) Add(machine string, addr netip.Prefix, gateway netip.Addr, created func()) error {
	return n.replace(machine, addr, gateway, nil, created)
}

// Connect is Add for a network namespace that exists, such as /proc/PID/ns/net. The caller still owns the file.
func (n *Network) Connect(machine string, addr netip.Prefix, gateway netip.Addr, namespace *os.File) error {
	return n.replace(machine, addr, gateway, namespace, func() {})
}

func (n *Network) replace(machine string, addr netip.Prefix, gateway netip.Addr, given *os.File, created func()) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.remove(machine); err != nil {
		return err
	}
	err := n.add(machine, addr, gateway, given, created)
	if err != nil {
		return errors.Join(fmt.Errorf("network of %s: %w", machine, err), n.remove(machine))
	}
	return nil
}

func (n *Network) add(machine string, addr netip.Prefix, gateway netip.Addr, given *os.File, created func()) error {
	bridge, err := n.bridge(netip.PrefixFrom(gateway, addr.Bits()))
	if err != nil {
		return err
	}
	n.made("bridge", machine)
	ns, err := nameNamespace(machine, given)
	if err != nil {
		return err
	}
	defer ns.Close()
	n.made("namespace", machine)
	created()
	mtu, err := uplinkMTU()
	if err != nil {
		return err
	}
	pair := &netlink.Veth{
		LinkAttrs:        netlink.LinkAttrs{Name: n.Veth(machine), MasterIndex: bridge.Attrs().Index, MTU: mtu},
		PeerName:         "eth0",
		PeerNamespace:    netlink.NsFd(int(ns)),
		PeerMTU:          uint32(mtu),
		PeerHardwareAddr: machineMAC(addr.Addr()),
	}
	if err := netlink.LinkAdd(pair); err != nil {
		return fmt.Errorf("add the veth pair %s: %w", pair.Name, err)
	}
	n.made("pair", machine)
	if err := n.guardPort(machine, addr.Addr()); err != nil {
		return err
	}
	if err := netlink.LinkSetUp(pair); err != nil {
		return fmt.Errorf("set %s up: %w", pair.Name, err)
	}
	// On hosts with other containers, the kernel may apply the node's rules to bridged packets. When an instance
	// connects to its own published port, the packets then leave the bridge at the port where they arrived.
	if err := netlink.LinkSetHairpin(pair, true); err != nil {
		return fmt.Errorf("enable hairpin mode of %s: %w", pair.Name, err)
	}
	return configure(ns, addr, gateway)
}

// machineMAC derives the MAC address of an instance from its IP address. A restarted instance has the same IP address
// at once, and another instance gets it later. If the MAC address changed, the node and its other instances could send
// to the old one for up to 45 s, until their ARP caches expire: the kernel ignores a change within a second of the last
// one.
func machineMAC(addr netip.Addr) net.HardwareAddr {
	four := addr.Unmap().As4()
	return append(net.HardwareAddr{0x02, 'm'}, four[:]...) // 02: administered locally
}

func (n *Network) made(what, machine string) {
	if n.Made != nil {
		n.Made(what, machine)
	}
}

// Delete removes what Add created for an instance, also if another process with a Network of the same key did. It is no
// error if nothing exists.
func (n *Network) Delete(machine string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.remove(machine)
}

func (n *Network) remove(machine string) error {
	var errs []error
	if link, err := netlink.LinkByName(n.Veth(machine)); err == nil {
		if err := netlink.LinkDel(link); err != nil && !errors.Is(err, unix.ENODEV) {
			errs = append(errs, fmt.Errorf("delete %s: %w", n.Veth(machine), err))
		}
	} else if !isNotFound(err) {
		errs = append(errs, fmt.Errorf("look for %s: %w", n.Veth(machine), err))
	}
	return errors.Join(append(errs, deleteNamespace(machine))...)
}

// Clear removes the bridge and its rules. It does nothing if the bridge is missing or still has instances, or while a
// Router needs it for the addresses of apps.
func (n *Network) Clear() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.traffic != nil && n.traffic.holdsBridge {
		return nil
	}
	return n.removeEmptyBridge()
}

func (n *Network) removeEmptyBridge() error {
	bridge, err := n.findBridge()
	if bridge == nil {
		return err
	}
	links, err := dump.Links()
	if err != nil {
		return fmt.Errorf("list interfaces: %w", err)
	}
	for _, link := range links {
		if link.Attrs().MasterIndex == bridge.Attrs().Index {
			return nil
		}
	}
	if err := netlink.LinkDel(bridge); err != nil && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("delete bridge %s: %w", n.Bridge(), err)
	}
	return errors.Join(n.settleRules(), n.settleTraffic())
}

func isNotFound(err error) bool {
	_, ok := errors.AsType[netlink.LinkNotFoundError](err)
	return ok || errors.Is(err, fs.ErrNotExist)
}

func ipNet(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
