package client

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// LogOptions select a part of a log. The zero value selects everything that is retained.
type LogOptions struct {
	After  string // continue after this place, the Place of an earlier piece; default start of the log
	Tail   *int   // without After: start this many lines before the end; default all retained lines
	Follow bool   // continue with new output until the instance is terminated; default false

	// OnDisconnect is called when the connection is lost or the node is away. The next attempt follows after pause.
	OnDisconnect func(err error, pause time.Duration)
}

// InstanceLogs passes the console output of an instance to each and returns nil at its end. It reads no further while
// each runs. After a lost connection or while the node is away, it resumes without missing or repeating output that the
// node still has: with Follow until it succeeds, otherwise for a few attempts.
func (c *Client) InstanceLogs(ctx context.Context, id model.InstanceID, o LogOptions, each func(model.LogPiece) error) error {
	variables := map[string]any{"id": id}
	return c.readLog(ctx, operation{"InstanceLogs", operations.InstanceLogs_Operation, variables, ""}, o, each)
}

// ServiceLogs is like InstanceLogs for the standard output and error of a service.
func (c *Client) ServiceLogs(ctx context.Context, id model.ServiceID, o LogOptions, each func(model.LogPiece) error) error {
	variables := map[string]any{"id": id}
	return c.readLog(ctx, operation{"ServiceLogs", operations.ServiceLogs_Operation, variables, ""}, o, each)
}

// readLog reads a log across connections.
func (c *Client) readLog(ctx context.Context, what operation, o LogOptions, each func(model.LogPiece) error) error {
	deliver := func(piece *model.LogPiece) error {
		hasOnlyPlace := piece.Text == "" && !piece.End
		if !hasOnlyPlace {
			if err := each(*piece); err != nil {
				return &callbackError{err}
			}
		}
		o.After = piece.Place
		return nil
	}
	return c.resumeLog(ctx, &o, func(ctx context.Context) error {
		what.variables["follow"] = o.Follow
		if o.After != "" {
			what.variables["after"] = o.After
			delete(what.variables, "tail")
		} else if o.Tail != nil {
			what.variables["tail"] = *o.Tail
		}
		return c.pull(ctx, what, deliver)
	})
}

// resumeLog repeats read after each lost connection. read advances o.After.
func (c *Client) resumeLog(ctx context.Context, o *LogOptions, read func(context.Context) error) error {
	pauses := delay.Backoff{First: firstPause, Max: longestPause, Jitter: 0.5}
	for tries := uint(1); ; tries++ {
		before := o.After
		err := read(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		loss, ok := errors.AsType[*lostError](err)
		if !ok {
			return unwrapCallback(err)
		}
		if o.After != before {
			pauses.Reset()
			tries = 1
		}
		if !o.Follow && tries >= c.options.Tries {
			return loss.err
		}
		pause := pauses.Next()
		if o.OnDisconnect != nil {
			o.OnDisconnect(loss.err, pause)
		}
		if !delay.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// operation is a subscription with its variables.
type operation struct {
	name, document string
	variables      map[string]any
	beatsOf        model.NodeUID // whose heartbeats its connection carries; empty: none
}

// pull subscribes on a separate connection and calls each for every result. It returns nil when the subscription is
// complete. Nothing is read while each runs.
func (c *Client) pull[T any](ctx context.Context, what operation, each func(*T) error) error {
	s, err := c.open(ctx, what.beatsOf != "")
	if err != nil {
		return err
	}
	defer s.close()
	if what.beatsOf != "" {
		defer c.carryBeats(what.beatsOf, s)()
	}
	if err := s.subscribe(what.name, what.document, what.variables); err != nil {
		return err
	}
	for {
		event, err := s.nextResult[T](ctx)
		if errors.Is(err, errComplete) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := each(event); err != nil {
			return err
		}
	}
}

// AgentRequests passes the server's requests for a node's agent to each, over one connection. It returns UNAVAILABLE if
// the connection fails, and UNKNOWN_NODE if the node has to register again. Meanwhile Heartbeat uses that connection.
func (c *Client) AgentRequests(ctx context.Context, uid model.NodeUID, incarnation int64, each func(model.AgentRequest)) error {
	variables := map[string]any{"uid": uid, "incarnation": incarnation}
	c.documents.restore(operations.AgentRequests_Operation) // the server may have been upgraded
	what := operation{"AgentRequests", operations.AgentRequests_Operation, variables, uid}
	err := c.pull(ctx, what, func(request *model.AgentRequest) error {
		each(*request)
		return nil
	})
	return c.endOfStream(err, "requests")
}

// AnswerAgentRequest sends the response to such a request. wanted reports whether the requester still waited for it.
func (c *Client) AnswerAgentRequest(ctx context.Context, input model.AgentAnswerInput) (wanted bool, err error) {
	answer, err := operations.AnswerAgentRequest(ctx, c.routine, input)
	result, err := c.required(answer.AnswerAgentRequest, err)
	return orZero(result).Wanted, err
}
