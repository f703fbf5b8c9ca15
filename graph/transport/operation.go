package transport

import (
	"bytes"
	"context"
	"errors"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// execute executes a query or mutation, or starts a subscription.
func (c *conn) execute(ctx context.Context, op *operation, request rawRequest, tried attempt) {
	ctx = graphql.StartOperationTrace(model.WithPrincipal(ctx, c.principal))
	defer func() {
		if v := recover(); v != nil {
			c.fail(ctx, op, c.h.failure(ctx, recovered(ctx, v)))
		}
	}()
	operation, release, err := c.h.prepare(ctx, request)
	if err != nil {
		c.refuseOperation(ctx, op, err)
		return
	}
	defer release()
	if operation.Operation.Operation == ast.Subscription {
		if c.h.guard.planOf(operation).produced {
			c.tasks.Go(func() { c.pull(ctx, op, operation) })
		} else {
			c.follow(ctx, op, operation)
		}
		return
	}
	response, err := c.h.execute(ctx, operation, tried)
	release() // the client may read slowly
	if err != nil {
		c.refuseOperation(ctx, op, err)
		return
	}
	c.finish(ctx, op, response)
}

// refuseOperation ends an operation or the connection with an error of prepare or execute.
func (c *conn) refuseOperation(ctx context.Context, op *operation, err error) {
	var rejected *rejectedError
	var forbidden *forbiddenError
	switch {
	case errors.As(err, &rejected):
		c.fail(ctx, op, rejected.errs)
	case errors.As(err, &forbidden):
		c.finish(ctx, op, answer{text: forbidden.response})
	case errors.Is(err, errMalformed), errors.Is(err, errNoQuery), errors.Is(err, errPersistedQuery):
		c.close(closeBadRequest, invalidSubscribe)
	default:
		c.fail(ctx, op, c.h.failure(ctx, err))
	}
}

// follow adds a subscription to its group and passes it to the writer.
func (c *conn) follow(ctx context.Context, op *operation, operation *graphql.OperationContext) {
	m, errs := c.h.groups.join(ctx, operation, "")
	if errs != nil {
		c.fail(ctx, op, errs)
		return
	}
	m.op = op
	m.listen(c)
	if !c.tell(ctx, message{op: op, kind: joined, member: m}) {
		m.leave()
	}
}

func (c *conn) fail(ctx context.Context, op *operation, errs gqlerror.List) {
	c.tell(ctx, message{op: op, kind: failure, body: encodeJSON(errs)})
}

// finish sends the result of an operation.
func (c *conn) finish(ctx context.Context, op *operation, body answer) {
	c.writeOrTell(ctx, message{op: op, kind: result, body: body.text, charge: body.charge})
}

// writeOrTell writes a message itself if the socket is free, and otherwise queues it for the writer.
func (c *conn) writeOrTell(ctx context.Context, m message) {
	c.h.limitReading(c, m.charge)
	if !c.writer.tryLock() {
		c.tell(ctx, m)
		return
	}
	defer c.writer.mu.Unlock()
	if err := c.writer.handleMessage(m); err != nil {
		c.writer.abort(err)
	}
}

// sendEvent writes an event, and returns when that is done or ctx ends.
func (c *conn) sendEvent(ctx context.Context, op *operation, body answer, written chan struct{}) {
	c.writeOrTell(ctx, message{
		op:      op,
		kind:    event,
		body:    body.text,
		charge:  body.charge,
		written: written,
	})
	select {
	case <-written:
	case <-ctx.Done():
	}
}

// answer sends the two messages of an operation that was never registered. It does not keep them.
func (c *conn) answer(ctx context.Context, next, complete []byte) {
	if !c.writer.tryLock() {
		c.tell(ctx, message{body: bytes.Clone(next)})
		c.tell(ctx, message{body: bytes.Clone(complete)})
		return
	}
	defer c.writer.mu.Unlock()
	if err := c.writer.writeBoth(next, complete); err != nil {
		c.writer.abort(err)
	}
}
