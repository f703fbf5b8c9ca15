package transport

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
)

// connection is a WebSocket or an event stream. Both count against the same limits. No method blocks.
type connection interface {
	poke()     // there may be something to write
	expel()    // end it, because its access key is no longer valid
	farewell() // end it, so that the client connects again
	cut()      // end it at once, also during a write
}

// admit reserves a slot for a connection. dismiss releases it.
func (h *Handler) admit(in *pool) (*slot, *model.Error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closing {
		return nil, model.Errorf(model.Unavailable, "the server is shutting down; retry in a moment")
	}
	if e := h.enterPool(in); e != nil {
		return nil, e
	}
	h.running.Add(1)
	return &slot{pool: in}, nil
}

// enterPool counts a connection, or refuses it because of the limit. The caller holds h.mu.
func (h *Handler) enterPool(in *pool) *model.Error {
	if most := h.options.Limits.Connections; in.connections >= most {
		return h.refuse("connections", "the limit of %d connections is reached; close some or retry later", most)
	}
	if most := h.options.Descriptors; in == &h.others && in.connections >= most {
		return h.refuse("connections", "the server has file descriptors for only %d subscribers; close some, or raise "+
			"its ulimit -n (systemd: LimitNOFILE)", most)
	}
	in.connections++
	return nil
}

// enlist makes a connection known to Shutdown.
func (h *Handler) enlist(c connection, s *slot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns[c] = s
	if h.closing {
		c.farewell()
	}
}

// register assigns the principal to a connection. LIMIT: the principal or its pool has too many connections.
func (h *Handler) register(c connection, p *model.Principal) *model.Error {
	h.mu.Lock()
	defer h.mu.Unlock()
	isForManyNodes := p.Role == model.NodeAgent && p.NodeUID == ""
	if most := h.options.Limits.ConnectionsPerPrincipal; !isForManyNodes && h.principals[p.Identity()] >= most {
		return h.refuse("connections",
			"the limit of %d connections of one caller is reached; close some or retry later", most)
	}
	s := h.conns[c]
	if own := h.poolOf(*p); own != s.pool {
		if e := h.enterPool(own); e != nil {
			return e
		}
		s.pool.connections--
		s.pool = own
	}
	h.principals[p.Identity()]++
	s.principal = p
	return nil
}

// dismiss releases the slot of a connection, which is nil if the upgrade failed.
func (h *Handler) dismiss(c connection, s *slot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.pool.connections--
	if p := s.principal; p != nil {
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
	for c, s := range h.conns {
		if s.principal != nil && !h.options.Admitted(*s.principal) {
			c.expel()
		}
	}
}

// pool counts what a class of callers has open. Agents have their own, so that watchers cannot lock them out.
type pool struct {
	connections int // protected by Handler.mu; includes unfinished WebSocket handshakes
	streams     atomic.Int64
}

// slot is the place of a connection in a pool. It is protected by Handler.mu.
type slot struct {
	pool      *pool
	principal *model.Principal // nil before the authentication
}

func (h *Handler) poolOf(p model.Principal) *pool {
	if p.Role == model.NodeAgent {
		return &h.agents
	}
	return &h.others
}

// poolOfUpgrade returns the pool of a WebSocket until connection_init names its caller. An agent is recognised earlier,
// by its Authorization header, only if it would otherwise be refused: a wrong key must not count as two attempts.
func (h *Handler) poolOfUpgrade(r *http.Request) *pool {
	h.mu.Lock()
	hasRoom := h.others.connections < min(h.options.Limits.Connections, h.options.Descriptors)
	h.mu.Unlock()
	if hasRoom || r.Header.Get("Authorization") == "" {
		return &h.others
	}
	p, err := h.options.Authenticate(r.Context(), r, nil)
	if err != nil {
		return &h.others
	}
	return h.poolOf(p)
}

// admitStream counts a subscription of the caller until release is called, or refuses it because of the limit.
func (h *Handler) admitStream(ctx context.Context) (release func(), _ *model.Error) {
	streams := &h.poolOf(model.PrincipalOf(ctx)).streams
	most := h.options.Limits.Streams
	if streams.Add(1) > int64(most) {
		streams.Add(-1)
		return nil, h.refuse("streams", "the limit of %d subscriptions is reached; complete some or retry later", most)
	}
	return func() { streams.Add(-1) }, nil
}
