package listener

import (
	"net"
	"net/http"
	"sync"
)

// IdleConns tracks connections that have not sent a request yet. Clients open such connections in advance, and
// http.Server.Shutdown would wait 5 s for each.
type IdleConns struct {
	mu    sync.Mutex
	conns map[net.Conn]struct{}
}

// TrackState is the ConnState callback of an http.Server.
func (f *IdleConns) TrackState(conn net.Conn, state http.ConnState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if state != http.StateNew {
		delete(f.conns, conn)
		return
	}
	if f.conns == nil {
		f.conns = map[net.Conn]struct{}{}
	}
	f.conns[conn] = struct{}{}
}

// Close closes all tracked connections.
func (f *IdleConns) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for conn := range f.conns {
		_ = conn.Close() // TrackState then removes it
	}
}
