package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
)

// errExecOver is returned by reads and writes after the end of a session.
var errExecOver = errors.New("the connection of the command has ended")

// execConn is one end of a session. It always reads, even if no one takes the data, so that it notices a lost
// connection and answers pings.
type execConn struct {
	ws      *websocket.Conn
	flow    bool // both ends use flow control
	writing sync.Mutex
	message []byte        // reused for each write
	growth  *atomic.Int64 // of the windows of all sessions of the client
	credit  *credit       // bytes that may be sent
	queue   *execQueue    // received messages
	taken   int64         // bytes taken from the queue since the last grant
	resized func([]byte)

	pings  chan string // received pings to answer
	closed chan struct{}
	work   sync.WaitGroup
}

// newExecConn starts reading until Close. resized receives the payload of ExecResize messages.
func newExecConn(ws *websocket.Conn, growth *atomic.Int64, resized func([]byte)) *execConn {
	c := &execConn{
		ws:      ws,
		growth:  growth,
		flow:    ws.Subprotocol() == model.ExecFlowProtocol,
		credit:  newCredit(0),
		queue:   newExecQueue(),
		resized: resized,
		pings:   make(chan string, 1),
		closed:  make(chan struct{}),
	}
	if !c.flow {
		c.credit.add(math.MaxInt64)
	}
	ws.SetPingHandler(func(data string) error {
		select {
		case c.pings <- data:
		default: // one answer covers several pings
		}
		return nil
	})
	c.work.Go(c.answerPings)
	return c
}

// close closes the connection and unblocks everything that waits for it.
func (c *execConn) close() {
	_ = c.ws.Close()
	close(c.closed)
	c.credit.close()
	c.queue.close()
	c.growth.Add(-int64(c.queue.gain()))
	c.work.Wait()
}

// receive reads until the connection ends, then ends the queue.
func (c *execConn) receive() {
	defer c.credit.close()
	var buffer bytes.Buffer
	for {
		kind, content, err := c.ws.NextReader()
		if err == nil {
			buffer.Reset()
			_, err = buffer.ReadFrom(content)
		}
		message := bytes.Clone(buffer.Bytes()) // ReadMessage would allocate several times as much
		if err == nil && kind == websocket.TextMessage {
			err = refusal(message)
		}
		if err != nil {
			c.queue.finish(err)
			return
		}
		if len(message) == 0 {
			continue // a keep-alive of a server of 0.13.0
		}
		switch payload := message[1:]; message[0] {
		case model.ExecStdin, model.ExecStdout, model.ExecStderr, model.ExecEOF, model.ExecExit:
			c.queue.put(message[0], payload)
		case model.ExecResize:
			c.resized(payload)
		case model.ExecCredit:
			var more model.ExecGrant
			if json.Unmarshal(payload, &more) == nil {
				c.credit.add(more.Bytes)
			}
		}
	}
}

// answerPings answers pings in a separate goroutine, because a full connection would block the reader.
func (c *execConn) answerPings() {
	for {
		select {
		case <-c.closed:
			return
		case data := <-c.pings:
			// the reader detects a lost connection
			_ = c.ws.WriteControl(websocket.PongMessage, []byte(data), time.Time{})
		}
	}
}

// grant allows the other end to send n more bytes. Small grants are combined.
func (c *execConn) grant(n int) error {
	c.taken += int64(n)
	if !c.flow || c.taken < execWindow/4 {
		return nil
	}
	more := c.taken + int64(c.queue.grow(int(c.taken), c.growth))
	b, _ := json.Marshal(model.ExecGrant{Bytes: more}) // cannot fail for numbers
	c.taken = 0
	return c.write(model.ExecCredit, b)
}

// write sends a message. It fails only if the connection is lost.
func (c *execConn) write(kind byte, payload []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.message = append(append(c.message[:0], kind), payload...)
	return c.ws.WriteMessage(websocket.BinaryMessage, c.message)
}

// send sends bytes in messages of limited size, as flow control allows.
func (c *execConn) send(kind byte, b []byte) (sent int, err error) {
	for sent < len(b) {
		n := c.credit.spend(min(len(b)-sent, model.MaxExecMessage-1))
		if n == 0 {
			return sent, errExecOver
		}
		if err := c.write(kind, b[sent:sent+n]); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}
