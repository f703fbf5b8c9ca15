package server

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/internal/loopback"
	"github.com/muster-cloud/muster/model"
)

// listen opens the listening socket.
func listen(address string) (*net.TCPListener, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, model.InvalidField("listen",
			"%q is not an address; write host:port such as %s", address, DefaultListen)
	}
	l, err := net.Listen("tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, model.Errorf(model.Conflict,
			"cannot listen on %s: the port is in use; stop what uses it, or choose another with --listen", address)
	case errors.Is(err, syscall.EACCES):
		return nil, model.Errorf(model.Invalid,
			"cannot listen on %s: not permitted; choose a port above 1023 with --listen", address)
	case err != nil:
		return nil, model.Errorf(model.Invalid,
			"cannot listen on %s: %w; choose another address with --listen", address, err)
	}
	return l.(*net.TCPListener), nil
}

// checkKeyless refuses to serve without access keys on an address other than loopback.
func checkKeyless(o Options) error {
	host, _, err := net.SplitHostPort(o.Listen) // listen reports invalid addresses
	if err == nil && o.Keyless && !loopback.IsHost(host) {
		return model.InvalidField("keyless", "%s is not a loopback address, and without access keys everyone who can connect has full control: remove --keyless, or listen on %s", o.Listen, DefaultListen)
	}
	return nil
}

// cappedListener limits the number of connections, so that the process does not run out of file descriptors. It
// responds to further ones with 503.
type cappedListener struct {
	*net.TCPListener
	most    int64
	open    atomic.Int64
	refused atomic.Int64
	close   func() error
}

func newCappedListener(l *net.TCPListener, most int) *cappedListener {
	return &cappedListener{TCPListener: l, most: int64(most), close: sync.OnceValue(l.Close)}
}

// Close stops accepting connections. Repeated calls return the first result.
func (l *cappedListener) Close() error { return l.close() }

const fullAnswer = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n" +
	"too many connections; try again in a moment, or raise --max-connections\n"

// Accept returns the next connection within the limit.
func (l *cappedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptTCP()
		if err != nil {
			return nil, err
		}
		if l.open.Add(1) <= l.most {
			return &cappedConn{TCPConn: conn, release: sync.OnceFunc(func() { l.open.Add(-1) })}, nil
		}
		l.open.Add(-1)
		l.refused.Add(1)
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = conn.Write([]byte(fullAnswer))
		_ = conn.Close()
	}
}

// cappedConn releases its slot when it is closed. It retains the methods of a TCP connection, such as CloseWrite.
type cappedConn struct {
	*net.TCPConn
	release func()
}

// Close closes the connection.
func (c *cappedConn) Close() error {
	defer c.release()
	return c.TCPConn.Close()
}
