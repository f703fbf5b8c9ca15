// Package forward lets a server that does not lead pass requests to the leader, including WebSockets and event streams.
// A small request that has had no effect can be sent again to the next leader.
package forward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/net/tcplimit"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// CallerHeader has the address of the caller of a forwarded request. Only members are believed.
const CallerHeader = "Muster-Caller"

// NotLeaderHeader marks the answer of a server that has done nothing with a forwarded request.
const NotLeaderHeader = "Muster-Not-Leader"

var errNotLeader = errors.New("it is no longer the leader")

// keptBody is the size of the largest body that a server keeps, to send it to the next leader.
const keptBody = 64 << 10

// keepBody lets a request be forwarded more than once, if it is small.
func keepBody(r *http.Request) {
	if r.GetBody != nil || r.ContentLength < 0 || r.ContentLength > keptBody {
		return
	}
	body, _ := io.ReadAll(r.Body) // the transport refuses a body that is too short
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	r.Body, _ = r.GetBody()
}

const (
	// RetryPause is the pause after the leader has refused a connection.
	RetryPause = 50 * time.Millisecond
	// lastWords is the time in which a former leader can still answer, for example that it has removed itself.
	lastWords = 200 * time.Millisecond
)

// Forwarder passes requests to the leader. All fields are required. It must not be copied after its first use.
type Forwarder struct {
	Membership   *ha.Membership
	ErrorLog     *log.Logger
	WriteTimeout time.Duration // of each write to a client
	Silence      time.Duration // after which the client of an event stream counts as lost
	// AtShutdown calls a function when the shutdown of this server begins, unless stop is called before.
	AtShutdown func(func()) (stop func() bool)

	buffers copyBuffers
}

// Forward passes a request to the leader, and ends it when contact ends. It returns false if the request has had
// no effect and no answer, and can be served again.
func (f *Forwarder) Forward(contact context.Context, w http.ResponseWriter, r *http.Request, leader quorum.Peer) bool {
	keepBody(r)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(contact, func() { time.AfterFunc(lastWords, cancel) })()
	if r.Header.Get("Upgrade") != "" { // the shutdown waits for other requests
		defer f.AtShutdown(cancel)()
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Time{}) // those of the leader apply
	_ = control.SetWriteDeadline(time.Time{})
	own, handled, out := maps.Clone(w.Header()), true, r.WithContext(ctx)
	out.Body, out.GetBody = io.NopCloser(r.Body), nil // it may be needed for the next leader
	clear(w.Header())
	release := func() {}
	defer func() { release() }()
	proxy := httputil.ReverseProxy{
		Transport: f.Membership.Group().Transport(), ErrorLog: f.ErrorLog, BufferPool: &f.buffers,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "https", leader.Address, r.URL.RawQuery
			p.Out.Header.Set(CallerHeader, r.RemoteAddr)
			p.Out.Trailer = r.Trailer // filled at the end of the body
		},
		ModifyResponse: func(response *http.Response) error {
			if response.Header.Get(NotLeaderHeader) != "" && r.GetBody != nil {
				return errNotLeader
			}
			if isEventStream(response) {
				release = f.guardEventStream(ctx, listener.ConnOf(r))
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			maps.Copy(w.Header(), own)
			if handled = connected.Load() && !errors.Is(err, errNotLeader); handled {
				respond.Error(w, model.Errorf(model.Unavailable, "the leader %s was lost during the request; it may "+
					"or may not have happened: try again, with the same requestId if it has one", leader.ID.Name()))
			}
		},
	}
	proxy.ServeHTTP(steadyWriter{w, control, f.WriteTimeout}, out)
	if r.GetBody != nil {
		r.Body, _ = r.GetBody()
	}
	return handled
}

// steadyWriter ends a response that the client does not read.
type steadyWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
}

func (w steadyWriter) Write(p []byte) (int, error) {
	_ = w.control.SetWriteDeadline(time.Now().Add(w.timeout))
	return w.ResponseWriter.Write(p)
}

func (w steadyWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// copyBuffers is the httputil.BufferPool of forwarded responses.
type copyBuffers struct{ pool sync.Pool }

const copyBufferBytes = 32 << 10

func (b *copyBuffers) Get() []byte {
	if kept, ok := b.pool.Get().(*[copyBufferBytes]byte); ok {
		return kept[:]
	}
	return make([]byte, copyBufferBytes)
}

func (b *copyBuffers) Put(buffer []byte) { b.pool.Put((*[copyBufferBytes]byte)(buffer)) }

// isEventStream reports whether a response is a subscription by server-sent events.
func isEventStream(response *http.Response) bool {
	return response.ContentLength < 0 && strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream")
}

// guardEventStream applies the leader's limits to the client of a forwarded event stream, until release is called. It
// closes the connection when ctx ends or this server stops, which would otherwise wait for the end of the stream.
func (f *Forwarder) guardEventStream(ctx context.Context, client net.Conn) (release func()) {
	tcplimit.Set(client, f.Silence)
	disconnect := func() { _ = tcplimit.Socket(client).Close() }
	ignoreEnd := context.AfterFunc(ctx, disconnect)
	ignoreShutdown := f.AtShutdown(disconnect)
	return func() {
		ignoreEnd()
		ignoreShutdown()
		tcplimit.Reset(client)
	}
}
