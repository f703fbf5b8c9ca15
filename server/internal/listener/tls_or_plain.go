package listener

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
)

// TLSOrPlain accepts TLS connections. Connections over loopback may also be plain, so that local programs need
// no certificate.
type TLSOrPlain struct {
	net.Listener
	Config *tls.Config
	// Divert serves a connection whose protocol is not HTTP, and otherwise returns false. It stands in for
	// TLSNextProto, which package http calls only for a *tls.Conn.
	Divert func(*tls.Conn) bool
}

// Accept returns the next connection before its TLS handshake.
func (l *TLSOrPlain) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if isLocal(conn.LocalAddr()) && isLocal(conn.RemoteAddr()) {
		return &tlsOrPlainConn{Conn: conn, config: l.Config, divert: l.Divert}, nil
	}
	return tls.Server(conn, l.Config), nil
}

// TLSState returns the TLS state of an accepted connection, which is zero without TLS.
func TLSState(conn net.Conn) tls.ConnectionState {
	if either, ok := conn.(*tlsOrPlainConn); ok {
		conn = either.through()
	}
	if secure, ok := conn.(*tls.Conn); ok {
		return secure.ConnectionState()
	}
	return tls.ConnectionState{}
}

func isLocal(addr net.Addr) bool {
	at, err := netip.ParseAddrPort(addr.String())
	return err == nil && at.Addr().Unmap().IsLoopback()
}

// recordHandshake is the first byte of every TLS connection and of no HTTP request.
const recordHandshake = 0x16

// tlsOrPlainConn detects from the first byte whether the client uses TLS.
type tlsOrPlainConn struct {
	net.Conn
	config *tls.Config
	divert func(*tls.Conn) bool
	over   atomic.Pointer[net.Conn] // the detected connection; nil before the first byte
}

// Read reads from the connection.
func (c *tlsOrPlainConn) Read(p []byte) (int, error) {
	if over := c.over.Load(); over != nil {
		return (*over).Read(p)
	}
	first := make([]byte, 1)
	if _, err := c.Conn.Read(first); err != nil {
		return 0, err
	}
	var over net.Conn = &peekedConn{Conn: c.Conn, first: first}
	if first[0] == recordHandshake {
		over = tls.Server(over, c.config)
	}
	c.over.Store(&over)
	if secure, ok := over.(*tls.Conn); ok && secure.Handshake() == nil && c.divert(secure) {
		return 0, io.EOF
	}
	return over.Read(p)
}

// Write writes to the connection; without TLS if nothing was read before.
func (c *tlsOrPlainConn) Write(p []byte) (int, error) { return c.through().Write(p) }

// Close closes the connection.
func (c *tlsOrPlainConn) Close() error { return c.through().Close() }

// CloseWrite closes the sending direction.
func (c *tlsOrPlainConn) CloseWrite() error {
	if half, ok := c.through().(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// NetConn returns the underlying connection.
func (c *tlsOrPlainConn) NetConn() net.Conn { return c.Conn }

func (c *tlsOrPlainConn) through() net.Conn {
	if over := c.over.Load(); over != nil {
		return *over
	}
	return c.Conn
}

// peekedConn returns the first byte, which was already read, once more.
type peekedConn struct {
	net.Conn
	first []byte
}

func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 && len(p) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// CloseWrite closes the sending direction.
func (c *peekedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Wrapped connections can still be half-closed, and give access to their socket.
var (
	_ interface{ CloseWrite() error } = (*peekedConn)(nil)
	_ interface{ CloseWrite() error } = (*tlsOrPlainConn)(nil)
	_ interface{ NetConn() net.Conn } = (*tlsOrPlainConn)(nil)
)
