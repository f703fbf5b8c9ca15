package server

import (
	"bytes"
	"context"
	"errors"
	"io"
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
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// callerHeader has the address of the caller of a forwarded request. Only members are believed.
const callerHeader = "Muster-Caller"

// notLeaderHeader marks the answer of a server that has done nothing with a forwarded request.
const notLeaderHeader = "Muster-Not-Leader"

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
	// forwardAgain is the pause after the leader has refused a connection.
	forwardAgain = 50 * time.Millisecond
	// lastWords is the time in which a former leader can still answer, for example that it has removed itself.
	lastWords = 200 * time.Millisecond
)

// forward passes a request to the leader, and ends it when contact ends. It returns false if the request has had
// no effect and no answer, and can be served again.
func (s *Server) forward(contact context.Context, w http.ResponseWriter, r *http.Request, leader quorum.Peer) bool {
	keepBody(r)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(contact, func() { time.AfterFunc(lastWords, cancel) })()
	if r.Header.Get("Upgrade") != "" { // the shutdown waits for other requests
		defer context.AfterFunc(s.closingDown, cancel)()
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
		Transport: s.group.Load().Transport(), ErrorLog: s.http.ErrorLog, BufferPool: &s.buffers,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "https", leader.Address, r.URL.RawQuery
			p.Out.Header.Set(callerHeader, r.RemoteAddr)
			p.Out.Trailer = r.Trailer // filled at the end of the body
		},
		ModifyResponse: func(response *http.Response) error {
			if response.Header.Get(notLeaderHeader) != "" && r.GetBody != nil {
				return errNotLeader
			}
			if isEventStream(response) {
				release = s.guardEventStream(ctx, connOf(r))
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			maps.Copy(w.Header(), own)
			if handled = connected.Load() && !errors.Is(err, errNotLeader); handled {
				writeError(w, model.Errorf(model.Unavailable, "the leader %s was lost during the request; it may or "+
					"may not have happened: try again, with the same requestId if it has one", leader.ID.Name()))
			}
		},
	}
	proxy.ServeHTTP(steadyWriter{w, control}, out)
	if r.GetBody != nil {
		r.Body, _ = r.GetBody()
	}
	return handled
}

// steadyWriter ends a response that the client does not read.
type steadyWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

func (w steadyWriter) Write(p []byte) (int, error) {
	_ = w.control.SetWriteDeadline(time.Now().Add(writeTimeout))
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
func (s *Server) guardEventStream(ctx context.Context, client net.Conn) (release func()) {
	tcplimit.Set(client, 2*s.options.PingInterval)
	disconnect := func() { _ = tcplimit.Socket(client).Close() }
	ignoreEnd := context.AfterFunc(ctx, disconnect)
	ignoreShutdown := context.AfterFunc(s.closingDown, disconnect)
	return func() {
		ignoreEnd()
		ignoreShutdown()
		tcplimit.Reset(client)
	}
}
