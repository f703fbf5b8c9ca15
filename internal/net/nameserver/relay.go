package nameserver

import (
	"context"
	"time"

	"github.com/miekg/dns"
)

// relayTimeout leaves a client time to ask another server before it gives up.
const relayTimeout = 2 * time.Second

// AnswerPacket returns the reply to a query that another Server has received over a network, "udp" or "tcp". It refuses
// unknown names, so a query is never relayed twice. It returns nil for a packet that is no query.
func (s *Server) AnswerPacket(network string, packet []byte) []byte {
	reply, unknown := s.answerLocally(network, packet)
	if unknown != nil {
		return s.packCode(unknown, dns.RcodeRefused)
	}
	return reply
}

// relay returns the reply of the other server, or a refusal if none comes in time.
func (s *Server) relay(ctx context.Context, network string, query *dns.Msg, packet []byte) []byte {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), relayTimeout)
	defer cancel()
	if reply := s.o.Relay(ctx, network, packet); reply != nil {
		return reply
	}
	return s.packCode(query, dns.RcodeRefused)
}
