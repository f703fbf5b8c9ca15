package nspawn

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/nameserver"
)

// errPortTaken is the error for a port at which another process listens.
var errPortTaken = errors.New("another process of the instance already listens on it: stop that process, or choose another port")

// portIsFree returns an error if a process in the machine listens at a TCP port. The health checks of a service at that
// port would reach the other process and succeed.
func portIsFree(leader process, port int) error {
	if port == 0 {
		return nil
	}
	all, err := listenersOf(leader)
	if slices.ContainsFunc(all, func(at netip.AddrPort) bool { return int(at.Port()) == port }) {
		return fmt.Errorf("port %d: %w", port, errPortTaken)
	}
	return err
}

// Listeners implements driver.Listeners.
func (d *Driver) Listeners(ctx context.Context, name string) ([]netip.AddrPort, error) {
	_, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	all, err := listenersOf(p.Leader)
	isNet := func(at netip.AddrPort) bool { return at.Addr().String() == nameserver.Address }
	return slices.DeleteFunc(all, isNet), err
}

// The states of sockets, as the kernel writes them.
const tcpEstablished, tcpListening = "01", "0A"

func listenersOf(leader process) (all []netip.AddrPort, err error) {
	err = walkSockets(leader, tcpListening, func(local, _ netip.AddrPort) { all = append(all, local) })
	return all, err
}

// walkSockets visits the TCP sockets with a state in the network of a process. proc(5) describes their tables.
func walkSockets(leader process, state string, visit func(local, remote netip.AddrPort)) error {
	for _, family := range []string{"tcp", "tcp6"} {
		table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", leader.PID, family))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // no IPv6, or the machine has ended
			return err
		}
		for line := range strings.Lines(string(table)) {
			if fields := strings.Fields(line); len(fields) > 3 && fields[3] == state {
				visit(parseSocketAddress(fields[1]), parseSocketAddress(fields[2]))
			}
		}
	}
	return nil
}

// parseSocketAddress parses ADDRESS:PORT as the kernel writes it: in hex digits, the address as native 32-bit words.
func parseSocketAddress(text string) netip.AddrPort {
	host, digits, _ := strings.Cut(text, ":")
	raw, _ := hex.DecodeString(host)
	for word := raw; len(word) >= 4; word = word[4:] {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	addr, _ := netip.AddrFromSlice(raw)
	port, _ := strconv.ParseUint(digits, 16, 16)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port))
}
