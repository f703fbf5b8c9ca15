package ingress

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// foreignAfter is the time for which a port has to be in use to count as another program's. An ingress that is
	// ending has it for less.
	foreignAfter = 3 * time.Second
	// foreignRest is the time for which such a port has to be free before the ingress takes it.
	foreignRest = 2 * time.Minute

	foreignMarkPrefix = "foreign-port-"
)

// errReserved says that a free port is left to the program that had it.
var errReserved = errors.New("the port is reserved for another program")

// foreignPorts keeps the ingress from taking the ports of another proxy while that restarts. A file marks each such
// port, so this also holds at a boot.
type foreignPorts struct {
	usedSince, freeSince map[endpoint]time.Time
}

func (e endpoint) foreignMark(dir string) string {
	return filepath.Join(dir, foreignMarkPrefix+strconv.Itoa(e.Port))
}

func (e endpoint) isForeign(dir string) bool {
	address, err := os.ReadFile(e.foreignMark(dir))
	return err == nil && string(address) == e.Address
}

// check returns EADDRINUSE, errReserved, or nil if the ingress may listen.
func (f *foreignPorts) check(dir string, at endpoint) error {
	if f.usedSince == nil {
		f.usedSince, f.freeSince = map[endpoint]time.Time{}, map[endpoint]time.Time{}
	}
	if at.hasListener() {
		delete(f.freeSince, at)
		if sinceFirstCall(f.usedSince, at) >= foreignAfter && !at.isForeign(dir) {
			_ = os.WriteFile(at.foreignMark(dir), []byte(at.Address), 0o600) // the next call retries
		}
		return unix.EADDRINUSE
	}
	delete(f.usedSince, at)
	if at.isForeign(dir) && sinceFirstCall(f.freeSince, at) < foreignRest {
		return errReserved
	}
	_ = os.Remove(at.foreignMark(dir)) // most ports have none
	return nil
}

func sinceFirstCall(first map[endpoint]time.Time, at endpoint) time.Duration {
	if first[at].IsZero() {
		first[at] = time.Now()
	}
	return time.Since(first[at])
}

// hasListener binds the port without listening, which keeps no server from starting at the same moment.
func (e endpoint) hasListener() bool {
	at, err := net.ResolveTCPAddr("tcp", net.JoinHostPort(e.Address, "0"))
	if err != nil {
		return false // listen reports it
	}
	addr := at.AddrPort().Addr().Unmap()
	if addr.Is4() && !addr.IsUnspecified() {
		return isInUse(unix.AF_INET, &unix.SockaddrInet4{Port: e.Port, Addr: addr.As4()})
	}
	if addr.Is6() && !addr.IsUnspecified() {
		return isInUse(unix.AF_INET6, &unix.SockaddrInet6{Port: e.Port, Addr: addr.As16()})
	}
	return isInUse(unix.AF_INET, &unix.SockaddrInet4{Port: e.Port}) ||
		isInUse(unix.AF_INET6, &unix.SockaddrInet6{Port: e.Port})
}

func isInUse(family int, at unix.Sockaddr) bool {
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	return errors.Is(unix.Bind(fd, at), unix.EADDRINUSE)
}
