package network

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/agent/network/internal/traffic"
)

func (n *Network) findMachines() error {
	links, err := dump.Links()
	if err != nil {
		return fmt.Errorf("list interfaces: %w", err)
	}
	machines, _, err := n.interfaces(links)
	if err == nil {
		n.traffic.setMachines(machines)
	}
	return err
}

// setMachines records which machines have an interface. Supervisors remove interfaces without telling the agent.
func (t *trafficState) setMachines(links map[string]netlink.Link) {
	machines := map[string]net.HardwareAddr{}
	for machine := range links {
		machines[machine] = t.machines[machine]
	}
	t.machines = machines
	t.pinned = map[string]bool{}
}

// guardPort adds a new interface to the tables. While a project is closed, its instance must not start without them.
func (n *Network) guardPort(machine string, addr netip.Addr) error {
	t := n.traffic
	if t == nil {
		return nil
	}
	if t.machines != nil {
		t.machines[machine] = machineMAC(addr)
		delete(t.pinned, machine)
	}
	if !t.plan.Directory().Cluster().Filtered {
		_ = n.settleTraffic() // Repair retries and reports the error
		return nil
	}
	n.adoptRules()
	t.inCharge = true
	isolated := t.plan.Directory().Machine(machine).IsIsolated()
	if err := n.settleTraffic(); err != nil && (isolated || !t.writer.IsCurrent()) {
		return err
	}
	return nil
}

// macsOf returns the MAC addresses from which a machine may send. Earlier versions gave instances a random one.
func (t *trafficState) macsOf(machine string) []net.HardwareAddr {
	d := t.plan.Directory()
	m := d.Machine(machine)
	if m == nil || !m.Address.Is4() || !d.Cluster().Filtered {
		return nil
	}
	if t.machines[machine] == nil {
		_ = inside(machine, func(_ *netlink.Handle, eth0 netlink.Link) error { // fails if the machine has ended
			t.machines[machine] = eth0.Attrs().HardwareAddr
			return nil
		})
	}
	derived, actual := machineMAC(m.Address), t.machines[machine]
	if len(actual) != len(derived) || bytes.Equal(actual[:3], derived[:3]) { // never that of another instance
		return []net.HardwareAddr{derived}
	}
	return []net.HardwareAddr{derived, actual}
}

// pinMACs keeps the bridge from moving the MAC addresses of instances to another port. It learns from LLDP and STP
// frames before any rule sees them.
func (t *trafficState) pinMACs(ports []traffic.Port) error {
	var errs []error
	for _, port := range ports {
		if len(port.MACs) == 0 || t.pinned[port.Machine] {
			continue
		}
		err := pinPort(port)
		t.pinned[port.Machine] = err == nil
		if err != nil && !isNotFound(err) && !errors.Is(err, unix.ENODEV) {
			errs = append(errs, fmt.Errorf("bind the MAC address of %s to its interface: %w", port.Machine, err))
		}
	}
	return errors.Join(errs...)
}

func pinPort(port traffic.Port) error {
	link, err := netlink.LinkByName(port.Name)
	if err != nil {
		return err
	}
	for _, mac := range port.MACs {
		err = errors.Join(err, netlink.NeighSet(&netlink.Neigh{
			LinkIndex:    link.Attrs().Index,
			Family:       unix.AF_BRIDGE,
			State:        netlink.NUD_NOARP,
			Flags:        netlink.NTF_MASTER | netlink.NTF_STICKY,
			HardwareAddr: mac,
		}))
	}
	return err
}
