package tunnel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	checkInterval  = 10 * time.Second
	processTimeout = 20 * time.Second
)

// Device is the agent's end of the tunnel. All exported fields are required. It is not safe for concurrent use.
type Device struct {
	Name  string // of the interface
	Alias string // of the interface
	Dir   string // for the files of the process
	// Start starts a process that calls Run. It returns the process if that is a child, else nil.
	Start func(ctx context.Context, dir string) (*os.Process, error)
	// Addresses lists the addresses of an interface.
	Addresses func(link netlink.Link, family int) ([]netlink.Addr, error)

	dials    map[string]*dial
	children []*os.Process // to be reaped
}

// Apply creates, repairs or removes the tunnel, and leaves alone what is correct. With each call it tries further
// endpoints of the peers that do not work. Status.Link is also valid after an error.
func (d *Device) Apply(ctx context.Context, c Config) (Status, error) {
	d.reapChildren()
	status := Status{Again: checkInterval}
	if len(c.Peers) == 0 {
		d.dials = nil
		_ = os.Remove(filepath.Join(d.Dir, configFile)) // unused without the interface
		return status, Remove(d.Name)
	}
	c.Name = d.Name
	link, err := d.ensureLink()
	if err != nil {
		return status, err
	}
	status.Link = link.Attrs().Index
	if err := d.repairLink(link, c); err != nil {
		return status, fmt.Errorf("configure the interface %s: %w", d.Name, err)
	}
	if link.Type() != "wireguard" {
		if err := d.ensureProcess(ctx, c); err != nil {
			return status, err
		}
	}
	err = d.configure(c, &status)
	return status, err
}

// Remove deletes the interface of a tunnel with its routes, which ends its process. It is no error if it is missing.
func Remove(name string) error {
	link, err := netlink.LinkByName(name)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		return nil
	}
	if err != nil {
		return err
	}
	return netlink.LinkDel(link)
}

func (d *Device) ensureLink() (netlink.Link, error) {
	if link, err := netlink.LinkByName(d.Name); err == nil {
		return link, nil
	}
	attributes := netlink.NewLinkAttrs()
	attributes.Name = d.Name
	if err := netlink.LinkAdd(&netlink.Wireguard{LinkAttrs: attributes}); err != nil {
		if err := netlink.LinkAdd(&netlink.Tuntap{LinkAttrs: attributes, Mode: netlink.TUNTAP_MODE_TUN}); err != nil {
			return nil, fmt.Errorf("load the kernel module wireguard or tun: %w", err)
		}
	}
	return netlink.LinkByName(d.Name)
}

func (d *Device) repairLink(link netlink.Link, c Config) error {
	present, err := d.Addresses(link, netlink.FAMILY_V4)
	errs, missing := []error{err}, slices.Clone(c.Addresses)
	for _, a := range present {
		if i := slices.Index(missing, prefixOf(*a.IPNet).Addr()); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else {
			errs = append(errs, netlink.AddrDel(link, &a))
		}
	}
	for _, addr := range missing {
		errs = append(errs, netlink.AddrReplace(link, &netlink.Addr{IPNet: netlink.NewIPNet(addr.AsSlice())}))
	}
	if link.Attrs().MTU != c.MTU {
		errs = append(errs, netlink.LinkSetMTU(link, c.MTU))
	}
	if link.Attrs().Flags&net.FlagUp == 0 {
		_ = netlink.LinkSetAlias(link, d.Alias) // the kernel refuses more than 255 bytes
		// WireGuard checks the senders. A strict filter would drop packets while only one side has switched.
		_ = os.WriteFile("/proc/sys/net/ipv4/conf/"+d.Name+"/rp_filter", []byte("2"), 0)
		errs = append(errs, netlink.LinkSetUp(link))
	}
	return errors.Join(errs...)
}

func (d *Device) ensureProcess(ctx context.Context, c Config) error {
	// A process that runs needs no file, and one with an outdated file is corrected.
	unwritten := WriteFile(filepath.Join(d.Dir, configFile), c)
	if runs, err := d.pingProcess(); runs {
		return err
	}
	child, err := d.Start(ctx, d.Dir)
	if err != nil {
		return fmt.Errorf("start the tunnel process: %w", err)
	}
	if child != nil {
		d.children = append(d.children, child)
	}
	ctx, cancel := context.WithTimeout(ctx, processTimeout)
	defer cancel()
	for delay.Sleep(ctx, 10*time.Millisecond) && (child == nil || slices.Contains(d.children, child)) {
		if runs, err := d.pingProcess(); runs {
			return err
		}
		d.reapChildren()
	}
	if cause, ok := errors.AsType[syscall.Errno](unwritten); ok {
		return fmt.Errorf("write to %s: %w", d.Dir, cause)
	}
	return fmt.Errorf("the tunnel process does not start; see journalctl -t muster-tunnel, or %s/log", d.Dir)
}

// pingProcess returns an error if the process runs but is stuck. The calls of wgctrl have no deadline.
func (d *Device) pingProcess() (runs bool, err error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "/var/run/wireguard/" + d.Name + ".sock"})
	if err != nil {
		return false, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(processTimeout))
	_ = conn.CloseWrite()
	if _, err := io.ReadAll(conn); err != nil {
		return true, errors.New("the tunnel process does not answer; kill it, and the agent starts another")
	}
	return true, nil
}

func (d *Device) reapChildren() {
	d.children = slices.DeleteFunc(d.children, func(child *os.Process) bool {
		if pid, _ := unix.Wait4(child.Pid, nil, unix.WNOHANG, nil); pid == 0 {
			return false
		}
		_ = child.Release()
		return true
	})
}

func prefixOf(n net.IPNet) netip.Prefix {
	addr, _ := netip.AddrFromSlice(n.IP)
	bits, _ := n.Mask.Size()
	return netip.PrefixFrom(addr.Unmap(), bits)
}
