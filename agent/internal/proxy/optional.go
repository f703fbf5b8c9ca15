package proxy

// Package net/http half-closes a connection that has this method.
var _ interface{ CloseWrite() error } = (*clientConn)(nil)
