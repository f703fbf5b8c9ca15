package proxy

import (
	"bufio"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/muster-cloud/muster/agent/internal/outage"
	"github.com/muster-cloud/muster/internal/net/routing"
)

// exchange is one request, and the writer of its response.
type exchange struct {
	http.ResponseWriter
	proxy     *Proxy
	table     *table
	request   *http.Request
	began     time.Time
	body      requestBody
	deadlines deadlines

	host    string // in lower case, without a port
	client  netip.Addr
	secure  bool           // the client has used HTTPS, perhaps to a trusted proxy
	route   *routing.Route // nil: none matches
	user    string         // of basic authentication
	backend *backend       // nil: none was tried
	visit   outage.Visit

	tried   []*backend // that have received the request, and have failed
	counted []*limiter // that have counted the request

	identity http.Header // from forward authentication, for the request
	cookies  []string    // likewise, for the response

	status   int
	latency  time.Duration // until the header of the response
	sent     int64         // bytes of the body, before compression
	failure  error
	isStream bool
	isPage   bool         // see isPageFor
	gzip     *gzip.Writer // nil: no compression
	stalled  *time.Timer  // runs during each write
}

func (x *exchange) WriteHeader(status int) {
	if status >= http.StatusOK {
		x.setStatus(status)
		x.setResponseHeaders(x.Header())
		if x.proxy.draining.Load() {
			x.Header().Set("Connection", "close") // GOAWAY in HTTP/2
		}
		if x.Header()["Content-Type"] == nil {
			x.Header()["Content-Type"] = nil // keeps the server from guessing one
		}
	}
	x.ResponseWriter.WriteHeader(status)
}

func (x *exchange) setStatus(status int) {
	x.status = status
	x.latency = time.Since(x.began)
}

func (x *exchange) Write(p []byte) (n int, err error) {
	defer x.watchWrite().Stop()
	if x.gzip != nil {
		n, err = x.gzip.Write(p)
	} else {
		n, err = x.ResponseWriter.Write(p)
	}
	x.sent += int64(n)
	return n, err
}

func (x *exchange) FlushError() error {
	defer x.watchWrite().Stop()
	if x.gzip != nil {
		_ = x.gzip.Flush() // the next line fails too
	}
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// watchWrite starts a timer that aborts the response. It is cheaper than a deadline for each write.
func (x *exchange) watchWrite() *time.Timer {
	if x.stalled == nil {
		x.stalled = time.AfterFunc(silenceTimeout, func() { x.deadlines.setWrite(time.Unix(1, 0)) })
	} else {
		x.stalled.Reset(silenceTimeout)
	}
	return x.stalled
}

func (x *exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	x.setStatus(http.StatusSwitchingProtocols)
	return http.NewResponseController(x.ResponseWriter).Hijack()
}

// watchBody returns the body of the request with a limit on silence. A call of gRPC may be silent for any time.
func (x *exchange) watchBody() *requestBody {
	x.body.source = x.request.Body
	x.body.http2 = x.request.ProtoMajor == 2
	if !isGRPC(x.request) {
		x.body.deadlines = &x.deadlines
	}
	if !x.body.http2 { // the server itself reads a body that no replica gets
		x.deadlines.setRead(x.began.Add(silenceTimeout))
	}
	return &x.body
}

// release runs at the end of each request, also of an aborted one.
func (x *exchange) release() {
	if x.isStream {
		x.backend.removeStream(x)
	}
	if x.gzip != nil {
		x.proxy.compressors.put(x.gzip)
	}
	x.deadlines.setWrite(time.Now().Add(silenceTimeout)) // for what the server has buffered
	x.deadlines.release()
}
