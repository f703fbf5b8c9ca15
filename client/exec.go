package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
)

// ErrSessionLost is wrapped by the error of a session whose connection has ended before the result of its command.
var ErrSessionLost = errors.New("the connection to the command was lost")

// ExecStreams are the streams of a command. Nil means no input, or discards the output. An error of a stream ends the
// session, and becomes its error. So the command never takes an input that could not be read for a complete one.
type ExecStreams struct {
	Stdin  io.Reader // read until the command ends, without waiting for a blocked Read
	Stdout io.Writer // with a terminal, all of its output
	Stderr io.Writer
	Resize <-chan model.ExecSize // new sizes of the terminal, if there is one
}

// Exec runs a command in an instance, within its limits, and returns its exit code. The command is killed when ctx ends
// or the connection is lost. Exec waits as long as the command runs, even if its streams block. It returns CONFLICT if
// the instance does not run, UNAVAILABLE if its node is away or the connection was lost, and FORBIDDEN if the key is
// not allowed to run commands or has ended meanwhile.
func (c *Client) Exec(ctx context.Context, id model.InstanceID, request model.ExecRequest, streams ExecStreams) (model.ExecExited, error) {
	ws, err := c.dialExec(ctx, "/exec/", string(id))
	if err != nil {
		return model.ExecExited{}, err
	}
	return c.runSession(ctx, ws, request, streams)
}

// Attach gives streams to the command of a PROVISIONING instance that was launched with Attach, and returns the exit
// code after all output. If ctx ends or the connection is lost before the end of Stdin, the command is killed. After
// that end, it continues, and its output goes only to the log. The errors are those of Exec.
func (c *Client) Attach(ctx context.Context, id model.InstanceID, streams ExecStreams) (model.ExecExited, error) {
	ws, err := c.dialExec(ctx, "/exec/attach/", string(id))
	if err != nil {
		return model.ExecExited{}, explainMissingRoute(err)
	}
	return c.runSession(ctx, ws, model.ExecRequest{Attach: true}, streams)
}

// runSession sends a request, relays its streams and closes the WebSocket.
func (c *Client) runSession(
	ctx context.Context, ws *websocket.Conn, request model.ExecRequest, streams ExecStreams,
) (model.ExecExited, error) {
	conn := newExecConn(ws, &c.windowGrowth, func([]byte) {})
	defer conn.close()
	hangUp := context.AfterFunc(ctx, func() { _ = ws.Close() })
	defer hangUp()
	conn.work.Go(conn.receive)
	if err := ws.WriteJSON(request); err != nil {
		return model.ExecExited{}, c.unreachable(err)
	}
	_ = conn.grant(execWindow) // an error also ends the queue
	s := &execCaller{conn: conn, streams: streams, outlivesSession: request.Attach}
	if streams.Stdin != nil {
		go s.send() // ends with the connection
	} else {
		_ = conn.write(model.ExecEOF, nil)
	}
	if streams.Resize != nil {
		conn.work.Go(s.resize)
	}
	exited, err := s.receive()
	if err != nil && ctx.Err() != nil {
		return model.ExecExited{}, ctx.Err()
	}
	return exited, err
}

// dialExec opens the WebSocket of a session.
func (c *Client) dialExec(ctx context.Context, route, id string) (*websocket.Conn, error) {
	c.findServer(ctx) // a command is never sent twice
	api, err := c.locate(ctx)
	if err != nil {
		return nil, err
	}
	address := *api
	address.Path = strings.TrimSuffix(address.Path, apiPath) + route
	address.RawPath = address.EscapedPath() + url.PathEscape(id) // it may be PROJECT/NAME
	address.Path += id
	conn, err := c.dialAt(ctx, address, model.ExecFlowProtocol, model.ExecProtocol)
	if err != nil {
		if loss, ok := errors.AsType[*lostError](err); ok {
			return nil, loss.err
		}
		return nil, err
	}
	conn.SetReadLimit(model.MaxExecMessage)
	return conn, nil
}

// execCaller is the caller's side of a session.
type execCaller struct {
	conn            *execConn
	streams         ExecStreams
	outlivesSession bool                  // a lost connection need not kill the command
	inputError      atomic.Pointer[error] // why Stdin could not be read
}

// receive reads the output until the command ends.
func (s *execCaller) receive() (exited model.ExecExited, err error) {
	for {
		part, err := s.conn.queue.take()
		if err != nil {
			return exited, s.explainEnd(err)
		}
		switch part.kind {
		case model.ExecStdout:
			err = put(s.streams.Stdout, part.payload)
		case model.ExecStderr:
			err = put(s.streams.Stderr, part.payload)
		case model.ExecEOF:
			if half, ok := s.streams.Stdout.(interface{ CloseWrite() error }); ok {
				_ = half.CloseWrite() // its peer may have left already
			}
		case model.ExecExit:
			return exited, json.Unmarshal(part.payload, &exited)
		}
		if err != nil {
			return exited, err
		}
		_ = s.conn.grant(len(part.payload)) // an error also ends the queue
	}
}

func put(w io.Writer, b []byte) error {
	if w == nil {
		return nil
	}
	_, err := w.Write(b)
	return err
}

// refusal returns the reason why a command was not run.
func refusal(message []byte) error {
	var said struct {
		Code    model.Code `json:"code"`
		Message string     `json:"message"`
	}
	if err := json.Unmarshal(message, &said); err != nil || said.Code == "" {
		return model.Errorf(model.Internal, "the server sent a message that this version does not support")
	}
	return &model.Error{Code: said.Code, Message: said.Message}
}

// explainEnd converts the end of a session without an exit code to an error.
func (s *execCaller) explainEnd(err error) error {
	if failed := s.inputError.Load(); failed != nil {
		return fmt.Errorf("the input could not be read to its end: %w", *failed)
	}
	if known, ok := errors.AsType[*model.Error](err); ok {
		return known // reported by the server
	}
	code, cause := model.Unavailable, err.Error()
	if closed, ok := errors.AsType[*websocket.CloseError](err); ok {
		cause = cmp.Or(closed.Text, "the server or a proxy closed the connection")
		if closed.Code == 4403 {
			code = model.Forbidden
		}
	}
	if s.outlivesSession {
		return model.Errorf(code, "%w: %s", ErrSessionLost, cause)
	}
	return model.Errorf(code, "%w, and it was killed: %s", ErrSessionLost, cause)
}

// send sends the input until it or the command ends.
func (s *execCaller) send() {
	buffer := make([]byte, model.MaxExecMessage-1)
	for {
		n, err := s.streams.Stdin.Read(buffer)
		if _, lost := s.conn.send(model.ExecStdin, buffer[:n]); lost != nil {
			return
		}
		isClosed := errors.Is(err, syscall.EBADF) // as nohup leaves the input
		if errors.Is(err, io.EOF) || isClosed {
			_ = s.conn.write(model.ExecEOF, nil)
			return
		}
		if err != nil {
			s.inputError.Store(&err)
			_ = s.conn.ws.Close()
			return
		}
	}
}

func (s *execCaller) resize() {
	for {
		select {
		case <-s.conn.closed:
			return
		case size, ok := <-s.streams.Resize:
			if !ok {
				return
			}
			b, _ := json.Marshal(size) // cannot fail for numbers
			if s.conn.write(model.ExecResize, b) != nil {
				return
			}
		}
	}
}
