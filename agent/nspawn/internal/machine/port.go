package machine

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// The states of sockets, as the kernel writes them.
const TcpEstablished, tcpListening = "01", "0A"

// ListenersOf returns the TCP addresses that are listened on in the network namespace of a process.
func ListenersOf(leader Process) (all []netip.AddrPort, err error) {
	err = WalkSockets(leader, tcpListening, func(local, _ netip.AddrPort) { all = append(all, local) })
	return all, err
}

// WalkSockets visits the TCP sockets with a state in the network of a process. proc(5) describes their tables.
func WalkSockets(leader Process, state string, visit func(local, remote netip.AddrPort)) error {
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
