package nspawn

import (
	"net/netip"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/thread"
)

// ownNetwork returns a descriptor of this process's network namespace, which stays open.
var ownNetwork = sync.OnceValues(func() (int, error) { return rawfile.Open("/proc/self/ns/net") })

// AcceptsAtOnce implements driver.QuickDialer. Within one network namespace, the kernel usually completes the handshake
// before connect returns, so there is nothing to wait for.
func (d *Driver) AcceptsAtOnce(name string, address netip.AddrPort) bool {
	if !isName(name) || !address.Addr().Is4() {
		return false
	}
	fd, err := socketIn(network.Namespace(name))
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

// socketIn returns a non-blocking TCP socket in the network namespace at a path.
func socketIn(path string) (fd int, err error) {
	home, err := ownNetwork()
	if err != nil {
		return -1, err
	}
	namespace, err := rawfile.Open(path)
	if err != nil {
		return -1, err
	}
	defer unix.Close(namespace)
	err = thread.Borrow(func() (err error) {
		if err = unix.Setns(namespace, unix.CLONE_NEWNET); err == nil {
			fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		}
		return err
	}, func() error { return unix.Setns(home, unix.CLONE_NEWNET) })
	return fd, err
}
