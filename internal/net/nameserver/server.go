package nameserver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/muster-cloud/muster/internal/net/directory"
)

// Limits of one Server.
const (
	DefaultRate    = 5000 // queries per second
	MaxForwarded   = 256  // UDP queries that wait for a resolver or a relay
	MaxConnections = 64   // over TCP
)

const (
	idleTimeout = 10 * time.Second
	// pause is the time without reading after an error, or above the rate. The kernel drops what its queue cannot hold.
	pause = 10 * time.Millisecond
	// problemLifetime is the time for which Problems reports an event.
	problemLifetime = time.Minute
)

// Options configure a Server. Only Answer is required.
type Options struct {
	// Answer returns the reply to a query with one question, or nil for an unknown name. Calls are concurrent.
	Answer func(query *dns.Msg) *dns.Msg
	// Resolvers returns the name servers for unknown names, in order. Default: such names are REFUSED.
	Resolvers func() []netip.AddrPort
	// Relay returns the reply of another Server's AnswerPacket for an unknown name, or nil to refuse the query. It takes
	// the place of Resolvers, and must return when ctx ends. Default: none.
	Relay func(ctx context.Context, network string, packet []byte) []byte
	// Dial connects to a resolver. Default: from the network namespace of the process.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Detour returns the way to the host with a name, or nil. Default: always nil. It requires DialAsClient.
	Detour func(name string) *directory.Detour
	// DialAsClient connects from the network namespace of the clients.
	DialAsClient func(ctx context.Context, network, address string) (net.Conn, error)
	// Rate limits the queries per second. Default DefaultRate.
	Rate int
	// MaxUDPSize limits its own replies over UDP, in bytes, if a client offers more by EDNS. Default 1,232.
	MaxUDPSize int
}

// Server answers queries on one UDP socket and one TCP listener.
type Server struct {
	o         Options
	limiter   *rate.Limiter
	limitedAt atomic.Pointer[time.Time]
	failures  failures
	detours   detours
}

// New returns a server. Run starts it.
func New(o Options) *Server {
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	o.Rate = cmp.Or(o.Rate, DefaultRate)
	o.MaxUDPSize = cmp.Or(o.MaxUDPSize, unfragmentedSize)
	return &Server{o: o, limiter: rate.NewLimiter(rate.Limit(o.Rate), o.Rate)}
}

// Run serves until ctx ends. It then answers the queries that it has read, and closes both sockets. Another process
// with copies of the sockets gets all other queries.
func (s *Server) Run(ctx context.Context, udp net.PacketConn, tcp net.Listener) {
	var group sync.WaitGroup
	group.Go(func() { s.serveUDP(ctx, udp) })
	group.Go(func() { s.serveTCP(ctx, tcp) })
	<-ctx.Done()
	_ = tcp.Close()
	_ = udp.SetReadDeadline(time.Unix(1, 0))
	group.Wait()
	_ = udp.Close()
}

// Problems has the events of the last minute that made queries fail.
type Problems struct {
	Limited bool             // queries exceeded a limit
	Silent  []netip.AddrPort // resolvers that did not answer several queries in a row
}

// Problems returns the present problems.
func (s *Server) Problems() Problems {
	at := s.limitedAt.Load()
	return Problems{
		Limited: at != nil && time.Since(*at) < problemLifetime,
		Silent:  s.failures.silentWithin(problemLifetime),
	}
}

func (s *Server) recordLimit() { s.limitedAt.Store(new(time.Now())) }

func (s *Server) awaitRate() {
	for !s.limiter.Allow() {
		s.recordLimit()
		time.Sleep(pause)
	}
}

func (s *Server) serveUDP(ctx context.Context, conn net.PacketConn) {
	var forwarded errgroup.Group
	forwarded.SetLimit(MaxForwarded)
	defer func() { _ = forwarded.Wait() }()
	buffer := make([]byte, maxDatagram+1)
	for ctx.Err() == nil {
		s.awaitRate()
		n, client, err := conn.ReadFrom(buffer)
		if err != nil {
			pauseAfterError(ctx)
			continue
		}
		reply, unknown := s.answerLocally("udp", buffer[:n])
		if unknown != nil {
			packet := bytes.Clone(buffer[:n])
			started := forwarded.TryGo(func() error {
				_, err := conn.WriteTo(s.resolve(ctx, "udp", unknown, packet), client)
				return err
			})
			if !started {
				s.recordLimit()
				reply = s.packFailure(unknown, dns.ExtendedErrorCodeOther, "too many queries wait for a resolver")
			}
		}
		if reply != nil {
			_, _ = conn.WriteTo(reply, client) // the client repeats its query
		}
	}
}

func pauseAfterError(ctx context.Context) {
	if ctx.Err() == nil {
		time.Sleep(pause)
	}
}

func (s *Server) serveTCP(ctx context.Context, listener net.Listener) {
	var connections errgroup.Group
	connections.SetLimit(MaxConnections)
	defer func() { _ = connections.Wait() }()
	for ctx.Err() == nil {
		s.awaitRate()
		conn, err := listener.Accept()
		if err != nil {
			pauseAfterError(ctx)
			continue
		}
		if !connections.TryGo(func() error { return errors.Join(s.serveConnection(ctx, conn), conn.Close()) }) {
			s.recordLimit()
			_ = conn.Close()
		}
	}
}

func (s *Server) serveConnection(ctx context.Context, conn net.Conn) error {
	_ = conn.SetReadDeadline(time.Now().Add(idleTimeout))
	// A client that has just connected still gets its answer.
	defer context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now().Add(time.Second)) })()
	stream := &dns.Conn{Conn: conn}
	for {
		packet, err := stream.ReadMsgHeader(nil)
		if err != nil {
			return err
		}
		s.awaitRate()
		reply, unknown := s.answerLocally("tcp", packet)
		if unknown != nil {
			reply = s.resolve(ctx, "tcp", unknown, packet)
		}
		if reply == nil {
			return nil
		}
		_ = conn.SetDeadline(time.Now().Add(idleTimeout))
		if _, err := stream.Write(reply); err != nil || ctx.Err() != nil {
			return err
		}
	}
}
