package nameserver

import (
	"encoding/binary"

	"github.com/miekg/dns"
)

// Sizes in bytes.
const (
	headerSize  = 12
	maxDatagram = 4096 // also limits queries over TCP
	// unfragmentedSize fits into one packet on nearly every network.
	unfragmentedSize = 1232
)

func isResponse(packet []byte) bool { return packet[2]&0x80 != 0 }

// answerLocally returns the reply to a packet, or the query if it has to be forwarded. It returns neither for a packet
// that is no query.
func (s *Server) answerLocally(network string, packet []byte) (reply []byte, unknown *dns.Msg) {
	if len(packet) < headerSize || isResponse(packet) {
		return nil, nil
	}
	query := new(dns.Msg)
	if len(packet) > maxDatagram || query.Unpack(packet) != nil || len(query.Question) != 1 ||
		query.Question[0].Qclass == 0 { // Unpack accepts a question that ends early
		query = &dns.Msg{MsgHdr: dns.MsgHdr{Id: binary.BigEndian.Uint16(packet)}}
		return s.packCode(query, dns.RcodeFormatError), nil
	}
	switch options, kind := query.IsEdns0(), query.Question[0].Qtype; {
	case query.Opcode != dns.OpcodeQuery: // a resolver might accept an update because it comes from the node
		return s.packCode(query, dns.RcodeNotImplemented), nil
	case kind == dns.TypeAXFR || kind == dns.TypeIXFR:
		return s.packCode(query, dns.RcodeRefused), nil
	case options != nil && options.Version() != 0:
		return s.packCode(query, dns.RcodeBadVers), nil
	}
	if answer := s.o.Answer(query); answer != nil {
		if reply = s.pack(network, query, answer); reply == nil {
			reply = s.packFailure(query, dns.ExtendedErrorCodeOther, "the answer has a name that DNS does not allow")
		}
		return reply, nil
	}
	if s.o.Resolvers == nil && s.o.Relay == nil {
		return s.packCode(query, dns.RcodeRefused), nil
	}
	return nil, query
}

func (s *Server) packCode(query *dns.Msg, code int) []byte {
	return s.pack("udp", query, new(dns.Msg).SetRcode(query, code))
}

// packFailure returns SERVFAIL with its cause, which tools such as dig print.
func (s *Server) packFailure(query *dns.Msg, cause uint16, text string) []byte {
	reply := new(dns.Msg).SetRcode(query, dns.RcodeServerFailure)
	return s.pack("udp", query, reply, &dns.EDNS0_EDE{InfoCode: cause, ExtraText: text})
}

// pack encodes a reply, truncated to the size that the client accepts. It returns nil if a record is invalid.
func (s *Server) pack(network string, query, reply *dns.Msg, options ...dns.EDNS0) []byte {
	reply.RecursionAvailable = s.o.Resolvers != nil
	size := dns.MinMsgSize
	if offered := query.IsEdns0(); offered != nil {
		size = min(int(offered.UDPSize()), s.o.MaxUDPSize)
		reply.SetEdns0(unfragmentedSize, offered.Do()).IsEdns0().Option = options
	}
	if network == "tcp" {
		size = dns.MaxMsgSize
	}
	reply.Truncate(size)
	packet, err := reply.Pack()
	if err != nil {
		return nil
	}
	return packet
}
