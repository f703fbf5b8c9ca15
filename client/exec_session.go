package client

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
)

// ServeExec connects an agent to a session, calls run with the caller's streams and reports the exit code. It returns
// when this is done or the caller has disconnected, which cancels run's context. Stdin returns io.EOF only if the
// caller has ended the input, and another error if the input was cut off.
func (c *Client) ServeExec(ctx context.Context, session string, run func(context.Context, ExecStreams) model.ExecExited) error {
	ws, err := c.dialExec(ctx, "/exec/sessions/", session)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sizes := make(chan model.ExecSize, 1)
	conn := newExecConn(ws, &c.windowGrowth, func(payload []byte) { offerSize(sizes, payload) })
	defer conn.close()
	hangUp := context.AfterFunc(ctx, func() { _ = ws.Close() })
	defer hangUp()
	gone := make(chan struct{})
	conn.work.Go(func() {
		defer close(gone)
		defer cancel() // ends the command when the caller has disconnected
		conn.receive()
	})
	input := &execInput{conn: conn}
	exited := model.ExecExited{Failure: "its caller is gone"}
	if err = conn.grant(execWindow); err == nil {
		exited = run(ctx, ExecStreams{Stdin: input, Stdout: execOutput{conn, model.ExecStdout}, Stderr: execOutput{conn, model.ExecStderr}, Resize: sizes})
	}
	_ = input.Close()
	b, _ := json.Marshal(exited) // cannot fail for numbers and strings
	err = conn.write(model.ExecExit, b)
	part(ws, gone)
	return err
}

// offerSize replaces a size that was not received yet.
func offerSize(sizes chan model.ExecSize, payload []byte) {
	var size model.ExecSize
	if json.Unmarshal(payload, &size) != nil {
		return
	}
	select {
	case <-sizes:
	default:
	}
	sizes <- size // does not block: this is the only sender
}

// part sends a close message and waits for the server's response. Closing earlier could lose the last messages.
func part(ws *websocket.Conn, gone <-chan struct{}) {
	_ = ws.WriteControl(websocket.CloseMessage,
		websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), time.Time{})
	select {
	case <-gone:
	case <-time.After(writeWait):
	}
}

// execInput reads the caller's input for the command.
type execInput struct {
	conn  *execConn
	rest  []byte
	ended bool
}

func (i *execInput) Read(b []byte) (int, error) {
	for len(i.rest) == 0 && !i.ended {
		part, err := i.conn.queue.take()
		if err != nil {
			return 0, errExecOver
		}
		i.rest, i.ended = part.payload, part.kind == model.ExecEOF
	}
	if len(i.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, i.rest)
	i.rest = i.rest[n:]
	_ = i.conn.grant(n) // an error also ends the queue
	return n, nil
}

// Close unblocks Read. Further input is discarded.
func (i *execInput) Close() error {
	i.conn.queue.close()
	return nil
}

// execOutput sends the command's output to the caller.
type execOutput struct {
	conn *execConn
	kind byte
}

var _ interface{ CloseWrite() error } = execOutput{}

func (o execOutput) Write(b []byte) (written int, err error) { return o.conn.send(o.kind, b) }

// CloseWrite tells the caller that a forwarded port has ended its output.
func (o execOutput) CloseWrite() error { return o.conn.write(model.ExecEOF, nil) }
