package transport

import (
	"context"
	"sync"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// A subscription without the argument `since` does not follow the change log. Its resolver produces the events, and
// each subscriber has a separate execution. The next event is produced after the previous one was written.

// Produce is called by the resolver of such a subscription. It runs produce, and each call of yield blocks until the
// event is taken. When produce returns, the subscription completes or ends with the returned error. produce must return
// soon after ctx ends, when yield returns an error as well.
func Produce[T any](ctx context.Context, produce func(ctx context.Context, yield func(T) error) error) <-chan T {
	p, ok := ctx.Value(productionKey{}).(*production)
	if !ok { // without this transport, the error of produce cannot be delivered
		p = &production{}
	}
	p.isShared = p.parts != nil
	events := make(chan T)
	resolve := func(event T) error {
		select {
		case events <- event:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	p.running.Go(func() {
		defer close(events)
		p.finish(func() error {
			return produce(ctx, func(event T) error {
				if p.isShared {
					return p.parts.send(ctx, any(event).(*model.DirectoryPart), func() error { return resolve(event) })
				}
				p.putPosition(ctx, event)
				return resolve(event)
			})
		})
	})
	return events
}

type productionKey struct{}

// production is the execution of one subscription's resolver.
type production struct {
	running sync.WaitGroup
	err     error // the result; written before the channel is closed

	parts    *partSender // nil: the events cannot be shared
	isShared bool        // Produce sends them with parts

	positionOf func(event any) string // nil: the subscriber needs no positions
	positions  chan string            // has that of the event which is being resolved
}

// putPosition passes the position of an event around gqlgen, because the subscriber may not have selected it.
func (p *production) putPosition(ctx context.Context, event any) {
	if p.positionOf == nil {
		return
	}
	select {
	case p.positions <- p.positionOf(event):
	case <-ctx.Done():
	}
}

// takePosition returns the position of the event that was just resolved, or "".
func (p *production) takePosition() string {
	select {
	case position := <-p.positions:
		return position
	default:
		return ""
	}
}

func (p *production) finish(produce func() error) {
	defer func() {
		if v := recover(); v != nil {
			p.err = recovered(context.Background(), v)
		}
	}()
	p.err = produce()
}

// pull executes a subscription for one subscriber until either side ends it. It runs as a task of the connection.
func (c *conn) pull(ctx context.Context, op *operation, operation *graphql.OperationContext) {
	written := make(chan struct{}, 1)
	errs := c.h.runProducer(ctx, operation, &production{}, func(body answer) { c.sendEvent(ctx, op, body, written) })
	switch {
	case ctx.Err() != nil: // the subscriber has left
	case errs != nil:
		c.fail(ctx, op, errs)
	default:
		c.tell(ctx, message{op: op, kind: finished})
	}
}

// runProducer produces and writes one event after another, until the resolver or ctx ends. It returns the errors with
// which the resolver refused or ended the subscription.
func (h *Handler) runProducer(
	ctx context.Context, operation *graphql.OperationContext, p *production, write func(body answer),
) (errs gqlerror.List) {
	release, refusal := h.admitStream(ctx)
	if refusal != nil {
		return h.failure(ctx, refusal)
	}
	defer release()
	ctx, cancel := context.WithCancel(ctx)
	defer p.running.Wait()
	defer cancel()
	defer func() {
		if v := recover(); v != nil {
			errs = h.failure(ctx, recovered(ctx, v))
		}
	}()
	p.parts = h.newPartSender(operation, write)
	e := newExecution(operation)
	e.waits = true
	respond, ctx := h.exec.DispatchOperation(context.WithValue(ctx, productionKey{}, p), operation)
	deliverNext := func() (_ gqlerror.List, hasEnded bool) {
		d := h.newDraft(model.PrincipalOf(ctx).Role)
		defer d.close()
		response, err := e.run(ctx, d, respond)
		switch {
		case ctx.Err() != nil:
			return nil, true
		case err != nil:
			return h.failure(ctx, err), true
		case response == nil && p.err != nil:
			return h.failure(ctx, p.err), true
		case response == nil:
			return nil, true
		case len(response.Errors) > 0 && len(response.Data) == 0:
			return response.Errors, true
		}
		h.count.executions.Add(1)
		body := d.finishResponse(response)
		d.close() // the client may read slowly
		if p.isShared {
			p.parts.handOver(ctx, body)
		} else {
			write(body)
		}
		return nil, false
	}
	for {
		if errs, hasEnded := deliverNext(); hasEnded {
			return errs
		}
	}
}
