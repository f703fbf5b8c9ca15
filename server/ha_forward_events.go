package server

import (
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/muster-cloud/muster/internal/net/tcplimit"
)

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
