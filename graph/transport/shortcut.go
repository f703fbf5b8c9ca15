package transport

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph/internal/encodehook"
	"github.com/muster-cloud/muster/model"
)

// Shortcut answers one operation without gqlgen, with the same bytes. See docs/decisions.md.
type Shortcut struct {
	// Answer appends the data of the response to b. variables is JSON, or empty. If it returns nil, it has had no
	// effect, and gqlgen executes the operation. If it returns an error, gqlgen reports it: see Outcome.
	Answer func(ctx context.Context, variables, b []byte) ([]byte, error)
	// Waits says that Answer may block. Otherwise the goroutine that reads a socket calls it.
	Waits bool
	// Grows says that Answer has no effect, and that its size depends on the state. If the budget of answers has no room
	// for it, gqlgen executes the operation.
	Grows bool
}

type outcomeKey struct{}

// Outcome returns the error with which a Shortcut has ended the operation, or nil. The resolver must then return it,
// and not do its work again.
func Outcome(ctx context.Context) error {
	err, _ := ctx.Value(outcomeKey{}).(error)
	return err
}

// maxShortcuts is the number of documents whose shortcuts are cached.
const maxShortcuts = 256

// plainRequest is a request that has no member but these, and each at most once.
type plainRequest struct {
	Query         jsontext.Value `json:"query"`
	OperationName jsontext.Value `json:"operationName"`
	Variables     jsontext.Value `json:"variables"`
}

// readRequest reads the body of a request. It returns false for anything unusual, which is left to the general decoder.
func readRequest(body []byte) (request plainRequest, ok bool) {
	err := json.Unmarshal(body, &request, json.RejectUnknownMembers(true))
	return request, err == nil && len(request.Query) <= maxCachedText
}

// key identifies the operation of a request, by the bytes that the client sent.
func (p *plainRequest) key() string { return string(p.Query) + string(p.OperationName) }

// readSubscribe is readRequest for a message of the type subscribe.
func readSubscribe(message []byte) (id string, request plainRequest, ok bool) {
	var m struct {
		ID      string       `json:"id"`
		Type    string       `json:"type"`
		Payload plainRequest `json:"payload"`
	}
	err := json.Unmarshal(message, &m, json.RejectUnknownMembers(true))
	return m.ID, m.Payload, err == nil && m.Type == "subscribe" && len(m.Payload.Query) <= maxCachedText
}

// mayShortcut reports whether a shortcut may answer a request or message of this size.
func (h *Handler) mayShortcut(text []byte) bool {
	return h.options.Shortcuts != nil && int64(len(text)) <= h.options.Limits.Body
}

// learn finds the shortcut of an operation that has passed validation and the limits, for the next request with the
// same key.
func (h *Handler) learn(key string, operation *graphql.OperationContext) {
	if key == "" || !h.guard.planOf(operation).fixed {
		return
	}
	if _, known := h.shortcuts.Get(key); known {
		return
	}
	if s := h.options.Shortcuts(operation); s != nil {
		h.shortcuts.Put(key, s, 1)
	}
}

// attempt describes a request that no Shortcut has answered.
type attempt struct {
	key string // of the request; empty: it is not plain
	err error
}

func (a attempt) in(ctx context.Context) context.Context {
	if a.err == nil {
		return ctx
	}
	return context.WithValue(ctx, outcomeKey{}, a.err)
}

// take appends the response of a shortcut to b, or returns no text. ctx has the principal.
func (h *Handler) take(ctx context.Context, s *Shortcut, variables, b []byte) (response answer, err error) {
	defer func() {
		if v := recover(); v != nil {
			response, err = answer{}, recovered(ctx, v)
		}
	}()
	if s.Waits {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, h.options.OperationTime)
		defer cancel()
	}
	var d *draft
	if s.Grows {
		d = h.newDraft(model.PrincipalOf(ctx).Role)
		defer d.close()
		ctx = encodehook.WithLimiter(ctx, d)
	}
	if b, err = s.Answer(ctx, variables, append(b, dataOpening...)); b == nil {
		return answer{}, err
	}
	response.text = append(b, '}')
	if s.Grows {
		if !d.Allows(cap(response.text)) {
			return answer{}, nil
		}
		response = d.finish(response.text)
	}
	h.count.operations.Add(1)
	h.count.shortcuts.Add(1)
	return response, nil
}

// scratch has the buffer for one response.
type scratch struct{ response []byte }

// keep reuses the buffer of a response, unless it is large.
func (s *scratch) keep(response []byte) {
	if cap(response) <= maxReusedBuffer {
		s.response = response[:0]
	}
}

// shortcut answers an HTTP request by a shortcut, if it has one.
func (x *exchange) shortcut(p model.Principal, body []byte) (a attempt, answered bool) {
	s := x.h.scratches.Get().(*scratch)
	defer x.h.scratches.Put(s)
	if !x.h.mayShortcut(body) {
		return a, false
	}
	request, ok := readRequest(body)
	if !ok {
		return a, false
	}
	a.key = request.key()
	shortcut, ok := x.h.shortcuts.Get(a.key)
	if !ok {
		return a, false
	}
	var response answer
	response, a.err = x.h.take(model.WithPrincipal(x.r.Context(), p), shortcut, request.Variables, s.response)
	if response.text == nil {
		return a, false
	}
	s.keep(response.text)
	x.writeAnswer(http.StatusOK, response)
	return a, true
}

// shortcut answers a message by a shortcut, if it has one. A shortcut that waits runs in a new goroutine.
func (c *conn) shortcut(ctx context.Context, text []byte) (a attempt, handled bool) {
	s := c.h.scratches.Get().(*scratch)
	defer c.h.scratches.Put(s)
	if !c.acknowledged || !c.h.mayShortcut(text) {
		return a, false
	}
	id, request, ok := readSubscribe(text)
	if !ok {
		return a, false
	}
	a.key = request.key()
	shortcut, ok := c.h.shortcuts.Get(a.key)
	if !ok || !isPlainID(id) || !c.hasRoomFor(id) || c.h.options.Ready() != nil {
		return a, false
	}
	if shortcut.Waits {
		opCtx, op, _, _ := c.begin(ctx, id) // only this goroutine begins operations
		sent := append([]byte(nil), text...)
		c.tasks.Go(func() { c.await(opCtx, op, shortcut, request.Variables, sent) })
		return a, true
	}
	quotedID := append(append([]byte{'"'}, id...), '"')
	var response answer
	response, a.err = c.h.take(c.asCaller, shortcut, request.Variables, appendNextOpening(s.response, quotedID))
	if response.text == nil {
		return a, false
	}
	next := append(response.text, '}')
	if response.charge != nil {
		c.writeOrTell(ctx, message{body: next, charge: response.charge})
		c.writeOrTell(ctx, message{body: appendMessage(nil, quotedID, "complete", nil)})
		return a, true
	}
	both := appendMessage(next, quotedID, "complete", nil)
	c.answer(ctx, both[:len(next)], both[len(next):])
	s.keep(both)
	return a, true
}

// isPlainID reports whether an id is valid, and the same in JSON as it is.
func isPlainID(id string) bool {
	for _, c := range []byte(id) {
		if c != '-' && c != '_' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') {
			return false
		}
	}
	return id != "" && len(id) <= maxIDBytes
}

// await runs a shortcut that waits. If it gives no answer, gqlgen executes the message.
func (c *conn) await(ctx context.Context, op *operation, s *Shortcut, variables, sent []byte) {
	response, err := c.h.take(model.WithPrincipal(ctx, c.principal), s, variables, nil)
	if response.text != nil {
		c.finish(ctx, op, response)
		return
	}
	var m struct {
		Payload jsontext.Value `json:"payload"`
	}
	_ = json.Unmarshal(sent, &m) // readSubscribe has accepted it
	c.execute(ctx, op, rawRequest{m.Payload, len(sent)}, attempt{err: err})
}
