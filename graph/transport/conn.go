package transport

import (
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/watch"
)

// controlQueue is the capacity of the writer's message queue. When it is full, the reader and the operations block, and
// thereby the client.
const controlQueue = 16

// farewellTime limits the time to send a close frame and to receive the response.
const farewellTime = time.Second

// conn is a WebSocket connection. It has a goroutine for reading (serve), one for writing, and a short-lived one for
// each operation that is starting or executing.
type conn struct {
	h       *Handler
	ws      *websocket.Conn
	raw     *steadyConn
	request *http.Request // nil after connection_init
	cancel  context.CancelFunc

	principal    model.Principal // written once, before any operation
	asCaller     context.Context // of the connection, with the principal
	expiry       *time.Timer     // expiry of the principal; nil: never
	acknowledged bool
	hurried      bool // the reader is in the middle of a large message

	control            chan message
	wake               chan struct{} // the writer has something else to do
	takesAnnouncements bool          // once it is acknowledged

	informed atomic.Bool // it gets announcements
	leaving  atomic.Bool // the server is shutting down
	writer   *writer
	tasks    sync.WaitGroup

	mu         sync.Mutex
	operations map[string]*operation
	closing    bool
}

// operation is an operation of a connection, identified by the client's id.
type operation struct {
	id     string
	quoted []byte // id as JSON
	cancel context.CancelFunc
	ended  atomic.Bool
}

// newConn creates a connection and its context, which outlives the HTTP request.
func newConn(h *Handler, ws *websocket.Conn, raw *steadyConn, r *http.Request) (*conn, context.Context) {
	ctx, cancel := context.WithCancel(context.Background())
	c := &conn{
		h: h, ws: ws, raw: raw, request: r, cancel: cancel,
		control:    make(chan message, controlQueue),
		wake:       make(chan struct{}, 1),
		operations: map[string]*operation{},

		takesAnnouncements: takesAnnouncements(r),
	}
	c.writer = &writer{conn: c, catchUpDone: make(chan error, 1)}
	return c, ctx
}

// serve runs the connection until it ends, and releases its resources.
func (c *conn) serve(ctx context.Context) {
	defer c.cancel()
	c.tasks.Go(func() { c.writer.run(ctx) })
	c.read(ctx)
	c.cancel()
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.linger()
	_ = c.raw.Close()
	c.tasks.Wait()
	c.writer.release()
}

// close closes the connection with a code and a reason. Only the first call has an effect.
func (c *conn) close(code int, reason string) {
	if !c.beginClose() {
		return
	}
	frame := websocket.FormatCloseMessage(code, reason[:min(len(reason), 123)])
	_ = c.ws.WriteControl(websocket.CloseMessage, frame, time.Now().Add(farewellTime))
	_ = c.raw.SetReadDeadline(time.Now().Add(farewellTime))
}

func (c *conn) beginClose() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.closing = true
	c.cancel()
	return true
}

// farewell asks the writer to close the connection because of the shutdown.
func (c *conn) farewell() {
	c.leaving.Store(true)
	c.poke()
}

// expel closes the connection because of its access key.
func (c *conn) expel() { go c.close(closeForbidden, keyEnded) }

// poke wakes the writer.
func (c *conn) poke() { controller.Wake(c.wake) }

// cut closes the connection immediately.
func (c *conn) cut() {
	c.beginClose()
	_ = c.raw.below().Close()
}

// extend restarts the timeout for the next message or pong.
func (c *conn) extend() {
	if c.acknowledged && !c.hurried {
		c.expect(c.h.options.Silence)
	}
}

// hurry sets a short deadline for the rest of the current message. Pongs do not extend it.
func (c *conn) hurry() {
	c.hurried = true
	c.expect(c.h.options.BodyTime)
}

// expect sets the read deadline, unless the connection is closing.
func (c *conn) expect(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		_ = c.raw.SetReadDeadline(time.Now().Add(d))
	}
}

// linger reads and discards what the client sends after the close frame. Closing a socket with unread data would
// discard the frame.
func (c *conn) linger() {
	c.mu.Lock()
	closing := c.closing
	c.mu.Unlock()
	if !closing {
		return
	}
	c.raw.closeWrite()
	_ = c.raw.SetReadDeadline(time.Now().Add(farewellTime))
	_, _ = io.Copy(io.Discard, c.raw)
}

// begin registers an operation. It returns live if the id is in use, and full if there are too many operations.
func (c *conn) begin(ctx context.Context, id string) (_ context.Context, op *operation, live, full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, live := c.operations[id]; live {
		return nil, nil, true, false
	}
	if len(c.operations) >= c.h.options.Limits.Operations {
		return nil, nil, false, true
	}
	ctx, cancel := context.WithCancel(ctx)
	op = &operation{id: id, quoted: encodeJSON(id), cancel: cancel}
	c.operations[id] = op
	return ctx, op, false, false
}

// hasRoomFor reports whether begin would accept an id.
func (c *conn) hasRoomFor(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.operations[id] == nil && len(c.operations) < c.h.options.Limits.Operations && !c.closing
}

// end removes an operation and reports whether it was still registered. Only then may its last message be sent.
func (c *conn) end(op *operation) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.operations[op.id] != op {
		return false
	}
	delete(c.operations, op.id)
	op.ended.Store(true)
	op.cancel()
	return true
}

// stop ends an operation at the client's request, without a response.
func (c *conn) stop(id string) {
	c.mu.Lock()
	op := c.operations[id]
	c.mu.Unlock()
	if op != nil && c.end(op) {
		c.poke()
	}
}

// tell queues a message for the writer and blocks while the queue is full. It returns false after the connection has
// ended.
func (c *conn) tell(ctx context.Context, m message) bool {
	c.writer.queued.Add(1)
	select {
	case c.control <- m:
		c.poke()
		return true
	case <-ctx.Done():
		c.writer.queued.Add(-1)
		m.charge.release()
		return false
	}
}

// An idle connection needs only pings and PROGRESS events. Waking the process for one of them costs several times as
// much as writing it, so all connections move these writes to common ticks, and one wake-up serves many of them.

// ticksPerPing keeps a tick short beside the interval of pings. With the default options, a tick is one second.
const ticksPerPing = 20

func (h *Handler) tick() time.Duration { return min(h.options.Ping/ticksPerPing, time.Second) }

// untilPing returns the time until a connection's next ping: the last tick within the interval of pings.
func (h *Handler) untilPing(now time.Time) time.Duration {
	return now.Add(h.options.Ping).Truncate(h.tick()).Sub(now)
}

// untilProgress returns the time until the first tick at which a follower has to send PROGRESS.
func (h *Handler) untilProgress(follower *watch.Follower, now time.Time) time.Duration {
	return max(0, follower.Due().Add(h.tick()).Truncate(h.tick()).Sub(now))
}
