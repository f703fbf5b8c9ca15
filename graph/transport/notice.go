package transport

import "encoding/json"

// Announce sends a payload to all authenticated connections, and to each later one. It is sent as a pong, which the
// protocol permits at any time and which clients may ignore.
func (h *Handler) Announce(payload json.RawMessage) {
	h.notice.Store(new(pong(payload).body))
	h.mu.Lock()
	defer h.mu.Unlock()
	for c := range h.conns {
		c.poke()
	}
}

// announce writes the newest announcement, unless the connection has it.
func (w *writer) announce() error {
	notice := w.conn.h.notice.Load()
	if notice == w.announced || !w.conn.informed.Load() || len(w.conn.control) > 0 { // the acknowledgement is first
		return nil
	}
	w.announced = notice
	return w.write(*notice)
}
