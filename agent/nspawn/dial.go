package nspawn

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/model"
)

// DialMachine implements driver.Dialer.
func (d *Driver) DialMachine(ctx context.Context, name, network, address string) (net.Conn, error) {
	if _, err := netip.ParseAddrPort(address); err != nil { // names would be resolved outside of the machine
		return nil, model.InvalidField("address", "%.80q is not an IP address with a port", address)
	}
	_, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	namespace, err := openNetwork(name, p.Leader)
	if err != nil {
		return nil, err
	}
	if namespace < 0 {
		return nil, model.Errorf(model.Conflict, "%w", machine.ErrMachineEnded)
	}
	defer unix.Close(namespace)
	dialer := net.Dialer{KeepAlive: -1, Control: func(_, _ string, socket syscall.RawConn) (err error) {
		failed := socket.Control(func(fd uintptr) { err = replaceSocket(int(fd), namespace) })
		return cmp.Or(failed, err)
	}}
	return dialer.DialContext(ctx, network, address)
}

// openNetwork returns a descriptor for entering the network of a machine, or -1 if that has ended.
func openNetwork(name string, leader machine.Process) (int, error) {
	if fd, err := rawfile.Open(network.Namespace(name)); err == nil { // cheaper than identifying a process
		if _, err := unix.IoctlRetInt(fd, unix.NS_GET_NSTYPE); err == nil {
			return fd, nil
		}
		_ = unix.Close(fd)
	}
	return leader.Open()
}

// replaceSocket replaces a new socket by one of its kind in another network namespace. A socket belongs to the
// namespace in which it was created, so no thread has to stay there while it connects.
func replaceSocket(fd, namespace int) error {
	family, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN) // Socket refuses the result of an error
	kind, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	home, err := unix.IoctlRetInt(fd, unix.SIOCGSKNS)
	if err != nil {
		return fmt.Errorf("open the network namespace of the agent: %w", err)
	}
	defer unix.Close(home)
	inner, err := socketIn(namespace, home, family, kind)
	if err != nil {
		return err
	}
	defer unix.Close(inner)
	return unix.Dup3(inner, fd, unix.O_CLOEXEC)
}

// socketIn creates a non-blocking socket in a network namespace. The thread that does so then returns to home.
func socketIn(namespace, home, family, kind int) (fd int, err error) {
	err = thread.Borrow(func() (err error) {
		if err := unix.Setns(namespace, unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter the network of the instance: %w", err)
		}
		fd, err = unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		return os.NewSyscallError("socket", err)
	}, func() error { return unix.Setns(home, unix.CLONE_NEWNET) })
	return fd, err
}

// ownNetwork returns a descriptor of this process's network namespace, which stays open.
var ownNetwork = sync.OnceValues(func() (int, error) { return rawfile.Open("/proc/self/ns/net") })

// AcceptsAtOnce implements driver.QuickDialer. Within one network namespace, the kernel usually completes the handshake
// before connect returns, so there is nothing to wait for.
func (d *Driver) AcceptsAtOnce(name string, address netip.AddrPort) bool {
	if !isName(name) || !address.Addr().Is4() {
		return false
	}
	home, err := ownNetwork()
	if err != nil {
		return false
	}
	namespace, err := rawfile.Open(network.Namespace(name))
	if err != nil {
		return false
	}
	defer unix.Close(namespace)
	fd, err := socketIn(namespace, home, unix.AF_INET, unix.SOCK_STREAM)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_ = unix.Connect(fd, &unix.SockaddrInet4{Addr: address.Addr().As4(), Port: int(address.Port())}) // EINPROGRESS
	if _, err := unix.Getpeername(fd); err != nil {
		return false
	}
	local, _ := unix.Getsockname(fd)
	own, ok := local.(*unix.SockaddrInet4)
	return ok && own.Port != int(address.Port()) // without a listener, a socket can connect to itself
}

// DialFromNode opens a TCP connection from the network of the node, as its ingress does.
func (d *Driver) DialFromNode(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

// DialAsProbe is DialFromNode for an instance of this node, which may be isolated.
func (d *Driver) DialAsProbe(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return network.DialAsProbe(ctx, to)
}
