package listener

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

type connKey struct{}

// WithConn is the ConnContext of the http.Server.
func WithConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// ConnOf returns the connection of a request.
func ConnOf(r *http.Request) net.Conn {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	return conn
}

// HandshakeOf returns the TLS state of a request's connection, which is zero without TLS.
func HandshakeOf(r *http.Request) tls.ConnectionState { return TLSState(ConnOf(r)) }
