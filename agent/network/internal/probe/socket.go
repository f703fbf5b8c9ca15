package probe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// bufferBytes holds a round of probes for a thousand peers.
const bufferBytes = 4 << 20

// Socket sends and receives probes. Sending never blocks.
type Socket struct {
	routed  int // a raw IP socket
	packets *os.File
	raw     syscall.RawConn // of packets
}

// ipProtocol returns ETH_P_IP in network byte order.
func ipProtocol() uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
}

// Open returns a socket for all interfaces.
func Open() (*Socket, error) {
	const flags = unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	routed, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|flags, unix.IPPROTO_RAW)
	if err != nil {
		return nil, fmt.Errorf("open a raw socket: %w", err)
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|flags, 0)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open a packet socket: %w", err), unix.Close(routed))
	}
	// With the default buffers, large clusters repeat some probes.
	_ = unix.SetsockoptInt(routed, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, bufferBytes)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, bufferBytes)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, bufferBytes)
	s := &Socket{routed: routed, packets: os.NewFile(uintptr(fd), "probes")}
	s.raw, err = s.packets.SyscallConn()
	err = errors.Join(err, attachFilter(fd), unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: ipProtocol()}))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen for probes: %w", err), s.Close())
	}
	return s, nil
}

// attachFilter makes the kernel pass only packets with the magic number, or from or to the discard port.
func attachFilter(fd int) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: atMagic},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: magic, Jt: 4},
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: atHeader},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: discardPort, Jt: 2},
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: atHeader + 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: discardPort, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 1 << 16},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program)
}

// Close ends Receive. Nothing may be sent afterwards.
func (s *Socket) Close() error { return errors.Join(s.packets.Close(), unix.Close(s.routed)) }

// SendVia sends a packet on the route to an IPv4 address, which need not be its receiver.
func (s *Socket) SendVia(p Packet, hop netip.Addr) error {
	return unix.Sendto(s.routed, p.encode(), 0, &unix.SockaddrInet4{Addr: hop.As4()})
}

// SendInto sends a packet into the tunnel with an interface index, whatever the routes say.
func (s *Socket) SendInto(p Packet, link int) (err error) {
	closed := s.raw.Control(func(fd uintptr) {
		err = unix.Sendto(int(fd), p.encode(), 0, &unix.SockaddrLinklayer{Protocol: ipProtocol(), Ifindex: link})
	})
	return errors.Join(closed, err)
}

// Receive calls each with every packet and the index of its interface, until the socket is closed.
func (s *Socket) Receive(each func(p Packet, link int)) {
	buffer := make([]byte, 1<<16)
	var size int
	var from unix.Sockaddr
	read := func(fd uintptr) bool {
		var err error
		size, from, err = unix.Recvfrom(int(fd), buffer, 0)
		return !errors.Is(err, unix.EAGAIN)
	}
	for s.raw.Read(read) == nil {
		p, valid := decode(buffer[:max(size, 0)])
		if link, ok := from.(*unix.SockaddrLinklayer); ok && valid {
			each(p, link.Ifindex)
		}
	}
}
