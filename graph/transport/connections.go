package transport

import "github.com/muster-cloud/muster/model"

// connection is a WebSocket or an event stream. Both count against the same limits. No method blocks.
type connection interface {
	poke()     // there may be something to write
	expel()    // end it, because its access key is no longer valid
	farewell() // end it, so that the client connects again
	cut()      // end it at once, also during a write
}

// admit reserves a slot for a connection. dismiss releases it.
func (h *Handler) admit() *model.Error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch most := h.options.Limits.Connections; {
	case h.closing:
		return model.Errorf(model.Unavailable, "the server is shutting down; retry in a moment")
	case h.open >= most:
		return h.refuse("connections", "the limit of %d connections is reached; close some or retry later", most)
	}
	h.open++
	h.running.Add(1)
	return nil
}

// enlist makes a connection known to Shutdown.
func (h *Handler) enlist(c connection) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns[c] = nil
	if h.closing {
		c.farewell()
	}
}

// register assigns the principal to a connection. LIMIT: the principal has too many connections.
func (h *Handler) register(c connection, p *model.Principal) *model.Error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if most := h.options.Limits.ConnectionsPerPrincipal; h.principals[p.Identity()] >= most {
		return h.refuse("connections",
			"the limit of %d connections of one caller is reached; close some or retry later", most)
	}
	h.principals[p.Identity()]++
	h.conns[c] = p
	return nil
}

// dismiss releases the slot of a connection, which is nil if the upgrade failed.
func (h *Handler) dismiss(c connection) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open--
	if p := h.conns[c]; p != nil {
		h.principals[p.Identity()]--
		if h.principals[p.Identity()] == 0 {
			delete(h.principals, p.Identity())
		}
	}
	delete(h.conns, c)
	h.running.Done()
}

// Expel closes the connections of callers whose access key was revoked, has expired or has a new secret: a WebSocket
// with code 4403, an event stream with the error UNAUTHENTICATED.
func (h *Handler) Expel() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for c, p := range h.conns {
		if p != nil && !h.options.Admitted(*p) {
			c.expel()
		}
	}
}
