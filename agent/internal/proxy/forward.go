package proxy

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
)

// statusClientGone is logged for a client that left before the response.
const statusClientGone = 499

func (x *exchange) forward() {
	reverse := httputil.ReverseProxy{
		Rewrite:        x.rewriteRequest,
		Transport:      x,
		ModifyResponse: x.adaptResponse,
		ErrorHandler:   x.answerFailure,
		BufferPool:     &x.proxy.buffers,
		ErrorLog:       x.proxy.server.ErrorLog,
	}
	reverse.ServeHTTP(x, x.request)
	if x.gzip != nil {
		defer x.watchWrite().Stop()
		_ = x.gzip.Close() // the client may be gone
	}
}

func isGRPC(r *http.Request) bool {
	if r.ProtoMajor != 2 {
		return false
	}
	rest, ok := strings.CutPrefix(r.Header.Get("Content-Type"), "application/grpc")
	return ok && !strings.HasPrefix(rest, "-web")
}

func (x *exchange) rewriteRequest(r *httputil.ProxyRequest) {
	out := r.Out
	out.URL.RawQuery = r.In.URL.RawQuery // ReverseProxy drops what it cannot parse
	x.setForwardingHeaders(out.Header, x.table.node.TrustedProxies)
	for _, name := range []string{routing.SecretHeader, routing.ClientHeader, routing.HostHeader} {
		delete(out.Header, name)
	}
	if strings.Contains(strings.ToLower(out.Header.Get("Upgrade")), "h2c") { // its requests would bypass the routes
		out.Header.Del("Upgrade")
		out.Header.Del("Connection")
	}
	x.setIdentity(out.Header)
	if x.route.StripPath && x.route.Path != "" {
		out.URL = stripPath(out.URL, x.route.Path)
		out.Header.Set("X-Forwarded-Prefix", x.route.Path)
	}
	if server := x.table.node.Server; x.route.Console && server != nil {
		out.Host = "" // the server's address
		out.URL.Path = server.Path + out.URL.Path
		out.Header.Set(routing.SecretHeader, x.table.ConsoleSecret)
		out.Header.Set(routing.ClientHeader, x.client.String())
		out.Header.Set(routing.HostHeader, r.In.Host)
	}
}

func (x *exchange) adaptResponse(r *http.Response) error {
	if err := x.restartCompressed(r); err != nil {
		return err
	}
	x.bindClient()
	x.isPage = isPageFor(x.request, r)
	if r.StatusCode == http.StatusSwitchingProtocols || mediaType(r.Header) == eventStream || isGRPC(x.request) {
		x.isStream = true
		x.backend.addStream(x, r.Body)
	}
	if r.StatusCode == http.StatusSwitchingProtocols { // it does not pass WriteHeader
		x.setResponseHeaders(r.Header)
	}
	x.startCompression(r)
	return nil
}

func (x *exchange) answerFailure(_ http.ResponseWriter, r *http.Request, err error) {
	x.failure = err
	switch {
	case x.status != 0: // the connection has left HTTP
	case x.hasWaited(): // the next admission answers
	case x.body.failed.Load():
		x.writePage(http.StatusBadRequest)
	case r.Context().Err() != nil:
		x.WriteHeader(statusClientGone)
	case x.backend == nil, errors.Is(err, errUnreachable):
		x.writePage(http.StatusServiceUnavailable)
	case errors.Is(err, context.DeadlineExceeded):
		x.writePage(http.StatusGatewayTimeout)
	default:
		x.writePage(http.StatusBadGateway)
	}
}
