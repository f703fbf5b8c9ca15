package transport

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/model"
)

// subprotocol is the only supported WebSocket subprotocol.
const subprotocol = "graphql-transport-ws"

// Buffer sizes of a connection. Write buffers are pooled while idle.
const (
	readBuffer  = 1 << 10
	writeBuffer = 4 << 10
)

func (h *Handler) newUpgrader() *websocket.Upgrader {
	return &websocket.Upgrader{
		ReadBufferSize:  readBuffer,
		WriteBufferSize: writeBuffer,
		WriteBufferPool: &sync.Pool{},
		Subprotocols:    []string{subprotocol},
		CheckOrigin:     h.SameOrigin,
		Error: func(w http.ResponseWriter, r *http.Request, status int, reason error) {
			refusal := model.Errorf(model.Invalid, "%w", reason)
			if status == http.StatusForbidden {
				refusal = model.Errorf(model.Forbidden,
					"this page's origin may not connect to the server; allow it in the server's settings, "+
						"or configure a proxy to forward the header Host with its port")
			}
			refuseUpgrade(w, r, status, refusal)
		},
	}
}

// SameOrigin accepts programs, which send no Origin header, and web pages of the server's own host or of an allowed
// origin. A proxy may have changed Host, so the browser's own verdict is accepted too.
func (h *Handler) SameOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || slices.Contains(h.options.Origins, origin) || fromOwnOrigin(r) || h.hasOriginToken(r) {
		return true
	}
	parsed, err := url.Parse(origin)
	return err == nil && strings.EqualFold(parsed.Host, r.Host)
}

// upgrade accepts a WebSocket and serves it in a new goroutine.
func (h *Handler) upgrade(w http.ResponseWriter, r *http.Request) {
	reserved, refusal := h.admit(h.poolOfUpgrade(r))
	if refusal != nil {
		w.Header().Set("Retry-After", "5")
		refuseUpgrade(w, r, http.StatusServiceUnavailable, refusal)
		return
	}
	hijacker := &steadyHijacker{ResponseWriter: w, stall: h.options.WriteStall, buffers: &h.frames}
	header := http.Header{} // Upgrade ignores w.Header()
	takeover.SetReplaced(header, takeover.Replaced(w.Header()))
	socket, err := h.upgrader.Upgrade(hijacker, r, header)
	if err != nil {
		h.dismiss(nil, reserved)
		return
	}
	connection, ctx := newConn(h, socket, hijacker.conn, r)
	h.enlist(connection, reserved)
	go func() {
		defer h.dismiss(connection, reserved)
		connection.serve(ctx)
	}()
}

func refuseUpgrade(w http.ResponseWriter, r *http.Request, status int, refusal *model.Error) {
	x := &exchange{w: w, r: r, mediaType: typeJSON}
	x.refuseStatus(status, refusal)
}
