package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/muster-cloud/muster/model"
)

// body is a request body or a message. A large one holds a place until release, which limits their number.
type body struct {
	bytes  []byte
	place  chan struct{} // nil: no place
	buffer *bytes.Buffer // has the bytes of a small body, and returns to the pool
	pool   *sync.Pool
}

// release ends the use of the bytes.
func (b *body) release() {
	if b.buffer != nil && b.buffer.Cap() <= maxReusedBuffer {
		b.buffer.Reset()
		b.pool.Put(b.buffer)
	}
	b.buffer = nil
	if b.place != nil {
		<-b.place
		b.place = nil
	}
}

// Reasons other than network errors why a body cannot be read.
var (
	errTooLarge = errors.New("the body is too large")
	errBusy     = errors.New("too many large requests at once")
)

// busy returns errBusy for clients.
func busy() *model.Error {
	return model.Errorf(model.Unavailable, "%v; this one was not processed: retry in a moment", errBusy)
}

// readBody reads up to the usual limit immediately. For more, up to the limit of agents, it first waits for a place in
// the budget. It calls hurry when it has the place, to set a deadline for the client.
func (h *Handler) readBody(ctx context.Context, caller model.Principal, r io.Reader, hurry func()) (body, error) {
	limits := h.options.Limits
	buffer := h.buffers.Get().(*bytes.Buffer)
	if n, err := buffer.ReadFrom(io.LimitReader(r, limits.Body+1)); err != nil || n <= limits.Body {
		return body{bytes: buffer.Bytes(), buffer: buffer, pool: &h.buffers}, err
	}
	b, err := h.takePlace(ctx, caller)
	if err != nil {
		return body{}, err
	}
	hurry()
	b.bytes, err = io.ReadAll(io.LimitReader(io.MultiReader(buffer, r), limits.AgentBody+1))
	if err == nil && int64(len(b.bytes)) > limits.AgentBody {
		err = errTooLarge
	}
	if err != nil {
		b.release()
		return body{}, err
	}
	return b, nil
}
