package transfer

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/mailbox"
	"github.com/muster-cloud/muster/model"
)

// copyMessageLimit is the time in which a node has to send or read one message of a move.
const copyMessageLimit = 2 * time.Minute

// RelayVolumeCopies passes messages between the two nodes that copy volumes for a move: POST /volume-copies/JOB.
func (f *Files) RelayVolumeCopies() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.SetReadDeadline(time.Now().Add(copyMessageLimit))
		_ = control.SetWriteDeadline(time.Now().Add(copyMessageLimit))
		var message bytes.Buffer
		message.Grow(int(min(r.ContentLength, mailbox.MaxMessage)) + bytes.MinRead)
		if _, err := message.ReadFrom(io.LimitReader(r.Body, mailbox.MaxMessage+1)); err != nil {
			f.Refuse(w, model.Errorf(model.Unavailable, "the message is incomplete: send it again"))
			return
		}
		reply, err := f.Registry.Moves.Relay(r.Context(), r.PathValue("job"), message.Bytes())
		if err != nil {
			f.Refuse(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", strconv.Itoa(len(reply)))
		_, _ = w.Write(reply) // the node asks again
	})
}
