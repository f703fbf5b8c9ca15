package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/99designs/gqlgen/graphql"
)

// body is a request body or a message. A large one holds a token until release, which limits their number.
type body struct {
	bytes  []byte
	token  chan struct{} // nil: no token
	buffer *bytes.Buffer // has the bytes of a small body, and returns to the pool
	pool   *sync.Pool
}

// release ends the use of the bytes.
func (b *body) release() {
	if b.buffer != nil && b.buffer.Cap() <= keptFrame {
		b.buffer.Reset()
		b.pool.Put(b.buffer)
	}
	b.buffer = nil
	if b.token != nil {
		<-b.token
		b.token = nil
	}
}

// Reasons other than network errors why a body cannot be read.
var (
	errTooLarge = errors.New("the body is too large")
	errBusy     = errors.New("too many large bodies at once")
)

// readBody reads up to the usual limit immediately. For more, up to the limit of agents, it first waits for a token,
// which bounds the memory of large bodies. It calls hurry while it holds the token, to set a deadline for the client.
func (h *Handler) readBody(ctx context.Context, r io.Reader, hurry func()) (body, error) {
	limits := h.options.Limits
	buffer := h.buffers.Get().(*bytes.Buffer)
	if n, err := buffer.ReadFrom(io.LimitReader(r, limits.Body+1)); err != nil || n <= limits.Body {
		return body{bytes: buffer.Bytes(), buffer: buffer, pool: &h.buffers}, err
	}
	b, err := h.largeBody(ctx)
	if err != nil {
		return body{}, err
	}
	hurry()
	n, err := io.CopyN(buffer, r, limits.AgentBody-limits.Body)
	if errors.Is(err, io.EOF) {
		err = nil
	} else if err == nil && limits.Body+1+n > limits.AgentBody {
		err = errTooLarge
	}
	if err != nil {
		b.release()
		return body{}, err
	}
	b.bytes = buffer.Bytes()
	return b, nil
}

// largeBody waits for a token.
func (h *Handler) largeBody(ctx context.Context) (body, error) {
	timer := time.NewTimer(h.options.OperationTime)
	defer timer.Stop()
	select {
	case h.bodies <- struct{}{}:
		return body{token: h.bodies}, nil
	case <-timer.C:
		h.count.refused.Add(1)
		return body{}, errBusy
	case <-ctx.Done():
		return body{}, ctx.Err()
	}
}

// tooLarge refuses a large body unless the operation may have one.
func (h *Handler) tooLarge(size int, operation *graphql.OperationContext) error {
	if int64(size) <= h.options.Limits.Body || mayBeLarge(operation) {
		return nil
	}
	return h.refuse("body", "the request has %d bytes, at most %d are allowed; split it", size, h.options.Limits.Body)
}

// parseParams parses a GraphQL request. It refuses data after the JSON object.
func parseParams(b []byte) (graphql.RawParams, error) {
	var p graphql.RawParams
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := d.Decode(&p); err != nil {
		return p, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return p, errors.New("there is data after the JSON object")
	}
	return p, nil
}
