package nspawn

import (
	"net/netip"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/rawfile"
	"github.com/muster-cloud/muster/agent/network"
)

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
