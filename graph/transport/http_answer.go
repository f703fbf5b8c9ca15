package transport

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/vektah/gqlparser/v2/gqlerror"
	"golang.org/x/sync/semaphore"

	"github.com/muster-cloud/muster/model"
)

// answerWriter writes a charged answer by HTTP, and fails when the client stalls or AnswerTime is over.
type answerWriter struct {
	h   *Handler
	w   http.ResponseWriter
	end time.Time
}

// writerFor returns the writer for the body of a response.
func (h *Handler) writerFor(w http.ResponseWriter, body answer) io.Writer {
	if body.charge == nil {
		return w
	}
	return answerWriter{h, w, time.Now().Add(h.options.AnswerTime)}
}

func (w answerWriter) Write(b []byte) (written int, _ error) {
	control := http.NewResponseController(w.w)
	// Unlike a stream, this socket has the kernel's large buffer, which shows progress late.
	stall := 2 * w.h.options.WriteStall
	for part := range slices.Chunk(b, trivialAnswer) {
		_ = control.SetWriteDeadline(time.Now().Add(min(stall, time.Until(w.end))))
		n, err := w.w.Write(part)
		written += n
		if timedOut(err) {
			w.h.count.stalled.Add(1)
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// routeExecutions is the number of requests that a budgeted route computes at once, in memory that is not charged.
const routeExecutions = 2

// Budgeted returns a handler whose responses count against the memory for answers. route must have no effect and no
// stream, because it may be called more than once for a request. refuse responds with a LIMIT or UNAVAILABLE error.
func (h *Handler) Budgeted(route http.Handler, refuse func(http.ResponseWriter, error)) http.Handler {
	executions := semaphore.NewWeighted(routeExecutions)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		d := h.newDraft(model.PrincipalOf(ctx).Role)
		defer d.close()
		var recorded recorder
		record := func(body io.Writer) {
			recorded = recorder{body, http.Header{}, http.StatusOK}
			route.ServeHTTP(&recorded, r)
		}
		body, err := d.repeat(ctx, func() (answer, error) {
			if executions.Acquire(ctx, 1) != nil {
				return answer{}, errBusy
			}
			defer executions.Release(1)
			if err := d.writeText(record); err != nil {
				return answer{}, err
			}
			return d.finish(d.text), nil
		})
		if errors.Is(err, errBusy) {
			err = busy()
		}
		if err != nil {
			refuse(w, err)
			return
		}
		defer body.charge.release()
		maps.Copy(w.Header(), recorded.header)
		w.WriteHeader(recorded.status)
		_, _ = h.writerFor(w, body).Write(body.text) // the client may have disconnected
	})
}

// recorder is a response in memory.
type recorder struct {
	io.Writer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header    { return r.header }
func (r *recorder) WriteHeader(status int) { r.status = status }

// dataOpening begins a response without errors.
const dataOpening = `{"data":`

// encodeErrors returns a response without data.
func encodeErrors(errs gqlerror.List) []byte {
	return encodeJSON(struct {
		Errors gqlerror.List `json:"errors"`
	}{errs})
}

// encodeJSON encodes a value. If the details of an error cannot be encoded, it returns a general error.
func encodeJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		return []byte(`{"errors":[{"message":"internal error","extensions":{"code":"INTERNAL"}}]}`)
	}
	return b
}
