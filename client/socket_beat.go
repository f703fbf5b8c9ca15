package client

import (
	"context"
	"encoding/json"
	"strconv"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// socketPatience is the longest time for which a heartbeat waits on a socket before it is sent by HTTP.
const socketPatience = time.Second

// beatSocket sends heartbeats on the connection of AgentRequests, which costs the server far less than a request.
// Whatever goes wrong there is left to HTTP, so a dead socket delays one heartbeat and loses none.
type beatSocket struct {
	stream *stream

	mu      sync.Mutex
	sent    int
	waiting chan message // for the answer to the last heartbeat; nil: it has come
}

func (b *beatSocket) id() string { return "beat-" + strconv.Itoa(b.sent) }

// take receives a message that does not belong to the subscription.
func (b *beatSocket) take(m message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.ID == b.id() && b.waiting != nil {
		b.waiting <- m
		b.waiting = nil
	}
}

// begin returns the id and the channel for a heartbeat, or nil while the last one has no answer.
func (b *beatSocket) begin() (string, chan message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting != nil {
		return "", nil
	}
	b.sent++
	b.waiting = make(chan message, 1)
	return b.id(), b.waiting
}

// heartbeat returns the answer, or nil if the heartbeat has to be sent by HTTP.
func (b *beatSocket) heartbeat(ctx context.Context, input model.HeartbeatInput) *model.Beat {
	payload, err := json.Marshal(map[string]any{
		"operationName": "Heartbeat", "query": operations.Heartbeat_Operation,
		"variables": map[string]any{"input": input},
	})
	if err != nil {
		return nil
	}
	id, answer := b.begin()
	if answer == nil {
		return nil
	}
	patience := socketPatience
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/3)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if b.stream.write(message{ID: id, Type: "subscribe", Payload: payload}) != nil {
		return nil
	}
	select {
	case m := <-answer:
		var result struct{ Data operations.HeartbeatResponse }
		if m.Type == "next" && json.Unmarshal(m.Payload, &result) == nil {
			return result.Data.Heartbeat
		}
	case <-b.stream.closed:
	case <-ctx.Done():
	}
	return nil
}

// carryBeats lets the heartbeats of a node use a stream, until the returned function is called.
func (c *Client) carryBeats(uid model.NodeUID, s *stream) (stop func()) {
	b := &beatSocket{stream: s}
	s.other = b.take
	c.beatSockets.Store(uid, b)
	return func() { c.beatSockets.CompareAndDelete(uid, b) }
}
