package proxy

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// silenceTimeout limits the time for which a client may neither continue its upload nor take more of its response.
const silenceTimeout = time.Minute

// setPeerTimeout makes the kernel end a connection whose peer acknowledges nothing for that long; 0: the defaults.
func setPeerTimeout(conn *net.TCPConn, timeout time.Duration) {
	_ = conn.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: timeout / 2, Interval: timeout / 4})
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only for a closed connection
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
		})
	}
}

// deadlines sets those of a request's connection or stream. After the end of the handler that would panic, while the
// transport may still read the body.
type deadlines struct {
	mu     sync.Mutex
	writer http.ResponseWriter // nil: the handler has ended
}

func (d *deadlines) set(which func(*http.ResponseController, time.Time) error, at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.writer != nil {
		_ = which(http.NewResponseController(d.writer), at) // fails only for a closed connection
	}
}

func (d *deadlines) setRead(at time.Time)  { d.set((*http.ResponseController).SetReadDeadline, at) }
func (d *deadlines) setWrite(at time.Time) { d.set((*http.ResponseController).SetWriteDeadline, at) }

func (d *deadlines) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writer = nil
}

// requestBody limits the silence of an upload, and records whether the upload has begun or failed.
type requestBody struct {
	source    io.Reader
	deadlines *deadlines // nil: no limit
	http2     bool

	touched, failed, ended atomic.Bool
}

func (b *requestBody) Read(p []byte) (int, error) {
	if b.ended.Load() { // the server closes the source when the response begins
		return 0, io.EOF
	}
	b.touched.Store(true)
	if b.deadlines != nil {
		b.deadlines.setRead(time.Now().Add(silenceTimeout))
		if b.http2 { // its deadline also expires between reads, when the replica is the slow one
			defer b.deadlines.setRead(time.Time{})
		}
	}
	n, err := b.source.Read(p)
	if errors.Is(err, io.EOF) {
		b.ended.Store(true)
	} else if err != nil {
		b.failed.Store(true)
	}
	return n, err
}

// Close leaves the source to the server.
func (b *requestBody) Close() error { return nil }
