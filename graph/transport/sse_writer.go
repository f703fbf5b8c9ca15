package transport

import (
	"bytes"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/tcplimit"
)

// completeEvent ends an operation. Browsers ignore an event without the field data.
const completeEvent = "event: complete\ndata:\n\n"

const eventOpening = "event: next\ndata: "

// appendEvent appends a response as the event `next`.
func appendEvent(b, response []byte, id string) []byte {
	b = append(slices.Grow(b, len(response)+len(id)+32), eventOpening...)
	for line := range bytes.SplitSeq(response, []byte("\n")) { // in JSON, a line break is only white space
		b = append(b, line...)
	}
	return appendEventEnd(b, id)
}

// eventParts returns the same event as appendEvent, without copying the response.
func eventParts(response []byte, id string) [][]byte {
	parts := slices.AppendSeq([][]byte{[]byte(eventOpening)}, bytes.SplitSeq(response, []byte("\n")))
	return append(parts, appendEventEnd(nil, id))
}

// appendEventEnd puts the id last, so that a script that reads lines stores it only after it has the data.
func appendEventEnd(b []byte, id string) []byte {
	if id != "" && !strings.ContainsAny(id, "\r\n") {
		b = append(append(b, "\nid: "...), id...)
	}
	return append(b, "\n\n"...)
}

// eventWriter writes the response of an event stream. A write has no total time limit, but fails when the client
// accepts no data for the time WriteStall.
type eventWriter struct {
	h       *Handler
	w       http.ResponseWriter
	control *http.ResponseController
	socket  net.Conn // nil: unknown, or shared with other requests
	onError func(error)

	writing sync.Mutex
	failed  bool

	deadline sync.Mutex
	closed   bool // the deadline no longer changes
}

func newEventWriter(x *exchange, onError func(error)) *eventWriter {
	w := &eventWriter{h: x.h, w: x.w, control: http.NewResponseController(x.w), onError: onError}
	if x.h.options.ConnOf != nil && x.r.ProtoMajor == 1 {
		w.socket = tcplimit.Socket(x.h.options.ConnOf(x.r))
	}
	return w
}

func (w *eventWriter) writeHeader() {
	tcplimit.Set(w.socket, w.h.options.Silence)
	setContentHeaders(w.w.Header(), typeEvents)
	w.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	w.write([]byte(":\n\n"))
}

// write sends the parts and reports whether that has succeeded. The first failure is passed to onError.
func (w *eventWriter) write(parts ...[]byte) bool {
	w.writing.Lock()
	defer w.writing.Unlock()
	if w.failed {
		return false
	}
	err := w.writeChunks(parts)
	if err == nil {
		w.setDeadline(time.Time{})
		return true
	}
	w.failed = true
	if timedOut(err) {
		w.h.count.stalled.Add(1)
	}
	if w.socket != nil {
		_ = w.socket.Close() // TLS would wait to send its close message
	}
	w.onError(err)
	return false
}

func (w *eventWriter) writeChunks(parts [][]byte) error {
	for _, b := range parts {
		for part := range slices.Chunk(b, chunk) {
			w.setDeadline(time.Now().Add(w.h.options.WriteStall))
			if _, err := w.w.Write(part); err != nil {
				return err
			}
		}
	}
	return w.control.Flush()
}

// setDeadline replaces the WriteTimeout of the http.Server.
func (w *eventWriter) setDeadline(t time.Time) {
	w.deadline.Lock()
	defer w.deadline.Unlock()
	if !w.closed {
		_ = w.control.SetWriteDeadline(t)
	}
}

// interrupt makes the present write and all later ones fail. It does nothing after release.
func (w *eventWriter) interrupt() {
	w.deadline.Lock()
	defer w.deadline.Unlock()
	if w.closed {
		return
	}
	w.closed = true
	_ = w.control.SetWriteDeadline(time.Now())
	if w.socket != nil {
		_ = w.socket.Close()
	}
}

// release returns the connection to package http, which still writes the end of the body.
func (w *eventWriter) release() {
	w.setDeadline(time.Now().Add(w.h.options.WriteStall))
	w.deadline.Lock()
	defer w.deadline.Unlock()
	w.closed = true
	tcplimit.Reset(w.socket)
}
