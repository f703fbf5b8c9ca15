package network

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Limits of the IPv6 relay of a port.
const (
	relayPeers   = 1024             // connections, or senders of datagrams, at a time
	relayIdle    = time.Minute      // after which a silent sender of datagrams is forgotten
	relayConnect = 10 * time.Second // timeout for connecting to the service
	relayPacket  = 64 << 10
)

// relay forwards IPv6 connections and datagrams at a port to an instance over IPv4, because instances have no IPv6. The
// service sees the node as its peer. Connections end when the Publisher closes.
type relay struct {
	inner  bool      // only for the node itself
	closer io.Closer // the listener

	mu     sync.Mutex
	closed bool
	to     []netip.AddrPort
	turn   int // of the last connection in to
	peers  map[string]io.Closer
	work   sync.WaitGroup
}

// newRelay starts a relay. It returns nil without an error if the node has no IPv6. CONFLICT: a process has the port
// for IPv6.
func newRelay(p Publication) (*relay, error) {
	r := &relay{to: p.targets(), inner: p.At.IsValid(), peers: map[string]io.Closer{}}
	host := "::"
	if r.inner {
		host = "::1"
	}
	address := net.JoinHostPort(host, strconv.Itoa(p.Port))
	var err error
	if p.Protocol == model.UDP {
		var packets net.PacketConn
		if packets, err = net.ListenPacket("udp6", address); err == nil {
			r.closer = packets
			r.work.Go(func() { r.passPackets(packets) })
		}
	} else {
		var listener net.Listener
		if listener, err = net.Listen("tcp6", address); err == nil {
			r.closer = listener
			r.work.Go(func() { r.accept(listener) })
		}
	}
	switch {
	case err == nil:
		return r, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, model.Errorf(model.Conflict, "a process on this node uses port %s over IPv6: choose another port, omit it to get a free one, or stop the process", p.gate())
	case errors.Is(err, syscall.EAFNOSUPPORT), errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, nil
	}
	return nil, err
}

// close ends the relay and its connections, and waits until they have ended. r may be nil.
func (r *relay) close() {
	if r == nil {
		return
	}
	r.mu.Lock()
	r.closed = true
	_ = r.closer.Close()
	for _, peer := range r.peers {
		_ = peer.Close()
	}
	r.mu.Unlock()
	r.work.Wait()
}

// retarget sets the targets of new connections. Senders of datagrams to other targets start again.
func (r *relay) retarget(to []netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to = to
	for _, peer := range r.peers {
		if udp, ok := peer.(*net.UDPConn); ok && !slices.Contains(to, udp.RemoteAddr().(*net.UDPAddr).AddrPort()) {
			_ = udp.Close()
		}
	}
}

// target returns the target of a new connection.
func (r *relay) target() netip.AddrPort {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.turn = (r.turn + 1) % len(r.to)
	return r.to[r.turn]
}

// enter adds a peer; false: there are too many, or the relay is closed.
func (r *relay) enter(name string, peer io.Closer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || len(r.peers) >= relayPeers {
		return false
	}
	r.peers[name] = peer
	return true
}

func (r *relay) leave(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.peers, name)
}

func (r *relay) accept(listener net.Listener) {
	for {
		caller, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as too many open files
			time.Sleep(100 * time.Millisecond)
			continue
		}
		name := caller.RemoteAddr().String()
		if !r.enter(name, caller) {
			_ = caller.Close()
			continue
		}
		r.work.Go(func() {
			defer r.leave(name)
			defer caller.Close()
			r.pass(caller.(*net.TCPConn))
		})
	}
}

// pass copies data between a caller and the service until both directions have ended.
func (r *relay) pass(caller *net.TCPConn) {
	conn, err := net.DialTimeout("tcp4", r.target().String(), relayConnect)
	if err != nil {
		_ = caller.SetLinger(0) // resets the connection: the nearest to refusing it
		return
	}
	service := conn.(*net.TCPConn)
	defer service.Close()
	var both sync.WaitGroup
	one := func(to, from *net.TCPConn) {
		if _, err := io.Copy(to, from); err != nil {
			_ = caller.Close() // the other direction ends too
			_ = service.Close()
			return
		}
		_ = to.CloseWrite()
	}
	both.Go(func() { one(service, caller) })
	both.Go(func() { one(caller, service) })
	both.Wait()
}

// passPackets forwards datagrams to the service. Each sender has a separate socket to the service, which identifies it
// when the service answers.
func (r *relay) passPackets(packets net.PacketConn) {
	awaitPacket(packets.(*net.UDPConn)) // most ports of a range never need a buffer
	buffer := make([]byte, relayPacket)
	senders := map[string]*net.UDPConn{} // the sockets in r.peers; only this goroutine adds to them
	for {
		n, from, err := packets.ReadFrom(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		name := from.String()
		if r.gone(name) {
			delete(senders, name)
		}
		if senders[name] == nil {
			if senders[name] = r.answer(packets, from); senders[name] == nil {
				delete(senders, name)
				continue
			}
		}
		_ = senders[name].SetReadDeadline(time.Now().Add(relayIdle))
		_, _ = senders[name].Write(buffer[:n]) // datagrams may get lost
	}
}

// awaitPacket returns when a datagram can be read, or the socket is closed.
func awaitPacket(conn *net.UDPConn) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			_, _, err := syscall.Recvfrom(int(fd), nil, syscall.MSG_PEEK)
			return !errors.Is(err, syscall.EAGAIN)
		})
	}
}

func (r *relay) gone(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peers[name] == nil
}

// answer opens a socket to the service for a sender, and forwards the service's answers until the sender has been
// silent for relayIdle. Nil: there are too many senders, or the socket cannot be opened.
func (r *relay) answer(packets net.PacketConn, to net.Addr) *net.UDPConn {
	service, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(r.target()))
	if err != nil {
		return nil
	}
	name := to.String()
	if !r.enter(name, service) {
		_ = service.Close()
		return nil
	}
	_ = service.SetReadDeadline(time.Now().Add(relayIdle))
	r.work.Go(func() {
		defer r.leave(name)
		defer service.Close()
		buffer := make([]byte, relayPacket)
		for {
			n, err := service.Read(buffer)
			if errors.Is(err, syscall.ECONNREFUSED) {
				continue // the service does not listen at the moment
			}
			if err != nil {
				return
			}
			_, _ = packets.WriteTo(buffer[:n], to)
		}
	})
	return service
}
