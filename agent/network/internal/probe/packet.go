package probe

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/net/mesh"
)

// The offsets in a packet. The headers of ICMP and UDP have the same length.
const (
	atHeader = 20
	atMagic  = 28
	atToken  = 32
	atKind   = 40
	atAnswer = 41
	atTCP    = 42
	// SmallSize is the size of the smallest probe, in bytes.
	SmallSize = 64
)

const (
	magic        = 0x6d757374
	plainIPv4    = 0x45 // without options
	dontFragment = 0x4000
	timeToLive   = 16
	echoRequest  = 8
	discardPort  = 9
)

// Packet is a probe or its answer.
type Packet struct {
	From, To   netip.Addr
	Kind       mesh.Kind // of the path that it tests
	Token      uint64    // of its series
	Size       int       // with the IP header; at least SmallSize
	UDP        bool
	TCP        bool // such a packet has no Size
	AnswersTCP bool // the sender is ready for TCP probes; a peer sends none before it has seen this
	IsAnswer   bool
}

// Answer returns the answer to a probe.
func (p Packet) Answer() Packet {
	p.From, p.To = p.To, p.From
	p.IsAnswer = true
	return p
}

func (p Packet) encode() []byte {
	if p.TCP {
		return p.encodeSegment()
	}
	b, order := make([]byte, p.Size), binary.BigEndian
	order.PutUint32(b[atMagic:], magic)
	order.PutUint64(b[atToken:], p.Token)
	b[atKind] = byte(p.Kind)
	if p.AnswersTCP {
		b[atTCP] = 1
	}
	header := b[atHeader:]
	if p.IsAnswer {
		b[atAnswer] = 1
	} else if !p.UDP {
		header[0] = echoRequest
	}
	if p.UDP {
		b[9] = unix.IPPROTO_UDP
		order.PutUint16(header, discardPort)
		order.PutUint16(header[2:], discardPort)
		order.PutUint16(header[4:], uint16(len(header)))
	} else {
		b[9] = unix.IPPROTO_ICMP
		order.PutUint16(header[4:], uint16(p.Token))
		order.PutUint16(header[2:], checksum(b[atHeader:SmallSize])) // the rest is zero
	}
	p.writeIPHeader(b)
	return b
}

// writeIPHeader completes a header that has its protocol.
func (p Packet) writeIPHeader(b []byte) {
	order := binary.BigEndian
	b[0] = plainIPv4
	order.PutUint16(b[2:], uint16(len(b)))
	order.PutUint16(b[6:], dontFragment)
	b[8] = timeToLive
	copy(b[12:], p.From.AsSlice())
	copy(b[16:], p.To.AsSlice())
	order.PutUint16(b[10:], checksum(b[:atHeader]))
}

// decode returns the packet in b; false: it is no probe, or only a fragment of one.
func decode(b []byte) (Packet, bool) {
	order := binary.BigEndian
	if len(b) < segmentSize || b[0] != plainIPv4 || order.Uint16(b[6:])&^dontFragment != 0 {
		return Packet{}, false
	}
	if b[9] == unix.IPPROTO_TCP {
		return decodeSegment(b)
	}
	if len(b) < SmallSize || order.Uint32(b[atMagic:]) != magic {
		return Packet{}, false
	}
	icmp := b[9] == unix.IPPROTO_ICMP
	p := Packet{
		From:       netip.AddrFrom4([4]byte(b[12:])),
		To:         netip.AddrFrom4([4]byte(b[16:])),
		Kind:       mesh.Kind(b[atKind]),
		Token:      order.Uint64(b[atToken:]),
		Size:       int(order.Uint16(b[2:])),
		UDP:        b[9] == unix.IPPROTO_UDP,
		AnswersTCP: b[atTCP] != 0,
		IsAnswer:   b[atAnswer] != 0 || icmp && b[atHeader] != echoRequest,
	}
	return p, (icmp || p.UDP) && p.Kind <= mesh.Relay && p.Size >= SmallSize && p.Size <= len(b)
}

func checksum(b []byte) uint16 {
	sum := 0
	for i := 0; i < len(b); i += 2 {
		sum += int(binary.BigEndian.Uint16(b[i:]))
	}
	sum = sum>>16 + sum&0xffff
	return ^uint16(sum + sum>>16)
}
