package transport

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
)

// Close codes of graphql-transport-ws and RFC 6455.
const (
	closeGoingAway    = websocket.CloseGoingAway
	closeTryAgain     = websocket.CloseTryAgainLater
	closeBadRequest   = 4400
	closeUnauthorized = 4401
	closeForbidden    = 4403
	closeSubprotocol  = 4406
	closeInitTimeout  = 4408
	closeDuplicate    = 4409
	closeTooManyInits = 4429
)

// Reasons for closing a connection whose access key became invalid, at most 123 bytes.
const (
	keyEnded   = "the access key was revoked or has a new secret: use a valid key"
	keyExpired = "the access key has expired: use a valid key"
)

const invalidSubscribe = "Invalid message: subscribe needs an id of at most 128 bytes and a payload with a query"

// incoming is a message from the client.
type incoming struct {
	ID      *string         `json:"id"`
	Type    string          `json:"type"`
	Payload json.RawMessage `json:"payload"`

	tried attempt
}

// read handles messages of the client until the connection ends.
func (c *conn) read(ctx context.Context) {
	if c.ws.Subprotocol() != subprotocol {
		c.close(closeSubprotocol, "Subprotocol not acceptable: use "+subprotocol)
		return
	}
	c.ws.SetReadLimit(c.h.options.Limits.Body) // a lower limit before authentication
	c.expect(c.h.options.InitTimeout)
	c.ws.SetPongHandler(func(string) error {
		c.extend()
		return nil
	})
	for {
		kind, r, err := c.ws.NextReader()
		if err != nil {
			c.unreadable(err)
			return
		}
		b, err := c.h.readBody(ctx, c.principal, r, c.hurry)
		if err != nil {
			c.unreadable(err)
			return
		}
		c.hurried = false
		if !c.receive(ctx, kind, b) {
			return
		}
		c.extend()
	}
}

// unreadable closes the connection with the reason why a message could not be read.
func (c *conn) unreadable(err error) {
	if _, left := errors.AsType[*websocket.CloseError](err); left {
		return
	}
	switch {
	case timedOut(err) && !c.acknowledged:
		c.close(closeInitTimeout, "Connection initialisation timeout")
	case errors.Is(err, errBusy):
		c.close(closeTryAgain, "Too many large messages at once: try again in a moment")
	case timedOut(err) && c.hurried:
		c.close(closeTryAgain, "Too slow: a large message did not come in time")
	case timedOut(err):
		c.close(closeGoingAway, "No answer to pings")
	case errors.Is(err, websocket.ErrReadLimit):
		c.h.count.refused.Add(1)
	}
	c.beginClose() // gorilla/websocket has already sent codes 1009 and 1002
}

// timedOut reports whether a deadline has passed. gorilla/websocket hides the original error.
func timedOut(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}

// receive handles one message. It returns false if the connection has ended.
func (c *conn) receive(ctx context.Context, kind int, b body) bool {
	var m incoming
	if kind == websocket.TextMessage {
		var handled bool
		if m.tried, handled = c.shortcut(ctx, b.bytes); handled {
			b.release()
			return true
		}
	}
	if !c.decode(ctx, kind, b, &m) {
		b.release()
		return false
	}
	if m.Type == "subscribe" {
		return c.subscribe(ctx, m, b)
	}
	if b.place != nil { // a pong would hold it in the queue of the writer
		m.Payload = nil
	}
	b.release()
	switch m.Type {
	case "connection_init":
		return c.initialise(ctx, m.Payload)
	case "ping":
		return c.tell(ctx, pong(m.Payload))
	case "pong":
		return true
	case "complete":
		if m.ID == nil {
			c.close(closeBadRequest, "Invalid message: complete needs an id")
			return false
		}
		c.stop(*m.ID)
		return true
	default:
		c.close(closeBadRequest, "Invalid message: unknown type")
		return false
	}
}

// decode decodes a message except for its payload. It returns false if it has closed the connection.
func (c *conn) decode(ctx context.Context, kind int, b body, m *incoming) bool {
	if b.place != nil {
		release, err := c.h.chargeMemory(ctx, c.principal, memoryOfText(b.bytes))
		if err != nil {
			c.unreadable(err)
			return false
		}
		defer release()
	}
	if kind != websocket.TextMessage || json.Unmarshal(b.bytes, m) != nil {
		c.close(closeBadRequest, "Invalid message: send JSON objects as text")
		return false
	}
	return true
}

// initialise handles connection_init.
func (c *conn) initialise(ctx context.Context, payload json.RawMessage) bool {
	if c.acknowledged {
		c.close(closeTooManyInits, "Too many initialisation requests")
		return false
	}
	var init map[string]any
	if len(payload) > 0 && json.Unmarshal(payload, &init) != nil {
		c.close(closeBadRequest, "Invalid message: the payload of connection_init has to be an object")
		return false
	}
	if init == nil {
		init = map[string]any{}
	}
	timed, cancel := context.WithTimeout(ctx, c.h.options.InitTimeout)
	defer cancel()
	principal, err := c.h.options.Authenticate(timed, c.request, init)
	c.request = nil
	if err != nil {
		shown := c.h.present(ctx, err)
		code := closeForbidden
		if shown.Extensions["code"] == model.Unavailable || shown.Extensions["code"] == model.Internal {
			code = closeTryAgain
		}
		c.close(code, shown.Message)
		return false
	}
	c.principal = principal
	if c.h.register(c, &c.principal) != nil {
		c.close(closeTryAgain, "Too many connections of this principal or its role: close some or try again later")
		return false
	}
	c.acknowledged = true
	if !c.h.options.Admitted(principal) { // the key may have become invalid before Expel could find the connection
		c.close(closeForbidden, keyEnded)
		return false
	}
	if !principal.Expires.IsZero() {
		c.expiry = time.AfterFunc(time.Until(principal.Expires), func() { c.close(closeForbidden, keyExpired) })
	}
	c.asCaller = model.WithPrincipal(ctx, principal)
	c.ws.SetReadLimit(c.h.options.Limits.AgentBody)
	open := c.tell(ctx, acknowledgement())
	c.informed.Store(c.takesAnnouncements)
	c.poke()
	return open
}

// subscribe starts an operation.
func (c *conn) subscribe(ctx context.Context, m incoming, b body) bool {
	if !c.acknowledged {
		b.release()
		c.close(closeUnauthorized, "Unauthorized: send connection_init first")
		return false
	}
	if m.ID == nil || *m.ID == "" || len(*m.ID) > maxIDBytes {
		b.release()
		c.close(closeBadRequest, invalidSubscribe)
		return false
	}
	opCtx, op, live, full := c.begin(ctx, *m.ID)
	switch {
	case live:
		b.release()
		c.close(closeDuplicate, "Subscriber for "+*m.ID+" already exists")
		return false
	case full:
		b.release()
		e := c.h.refuse("operations",
			"the limit of %d operations on a connection is reached; complete some or open another connection",
			c.h.options.Limits.Operations)
		return c.tell(ctx, failed(encodeJSON(*m.ID), c.h.failure(ctx, e)))
	}
	if err := c.h.options.Ready(); err != nil && c.end(op) {
		b.release()
		return c.tell(ctx, failed(encodeJSON(*m.ID), c.h.failure(ctx, err)))
	}
	request := rawRequest{m.Payload, len(b.bytes)}
	b.bytes = nil // the payload is a copy

	if b.place == nil { // a large body counts until its operation has ended
		b.release()
	}
	c.tasks.Go(func() {
		defer b.release()
		c.execute(opCtx, op, request, m.tried)
	})
	return true
}
