package watch

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Spec is the filter of a subscription. The registry creates it. Equal subscriptions can share one.
type Spec struct {
	// Match reports whether a change is delivered, and whether the object has left the subscription because it no
	// longer matches or was deleted. Followers share the result, so it must not depend on what one has received.
	// If it depends on other objects, a Deriver must send the corrections when those change.
	Match func(*model.Change) (deliver, left bool)
	// Describe may replace a change that is delivered by a copy with more to say. Followers share the result, as they do
	// that of Match. Nil: changes are delivered as they are.
	Describe func(*model.Change) *model.Change
	// Snapshot returns the present state as a sequence of generated changes, and its position. The state must be
	// immutable. Nil: the subscription has no present state.
	Snapshot func() (at model.Position, next func() (*model.Change, bool))
	// Stale reports whether a new subscription must not share this Spec, because a name in the filter no longer refers
	// to the same object. Nil: never.
	Stale func() bool
	// CheckStart can refuse a subscription that does not resume. Nil: it refuses none.
	CheckStart func() error
	// Deriver adds events that are not in the log. Nil: none.
	Deriver Deriver
	// Labels promises that only the objects with all of these labels matter. A Dispatcher then passes over the changes
	// that bear on no such object, according to the hub's Labeler. Nil: each change is evaluated.
	Labels model.Map
	// Interrupts returns why a subscriber's copy of the objects can't be kept right across a change, or "". A follower
	// ends there with COMPACTED, so that its client lists the objects again. Each follower asks again when it reaches a
	// match, so the answer may depend on how late it is. Nil: never.
	Interrupts func(*model.Change) string
}

// Request determines the beginning of a subscription: after Since if it is set, with the present state if Initial is
// set, otherwise now.
type Request struct {
	Since   *model.Cursor
	Initial bool
}

// Stream lets a transport take over a subscription from a resolver. The transport adds it to the context with
// WithStream. Serve then stores the Spec in it and returns the channel that the transport feeds.
type Stream struct {
	spec   Spec
	served bool
	events chan *model.Event
}

type streamKey struct{}

// NewStream returns a stream for one execution of a subscription.
func NewStream() *Stream { return &Stream{events: make(chan *model.Event, 1)} }

// WithStream returns a context in which Serve uses s.
func WithStream(ctx context.Context, s *Stream) context.Context {
	return context.WithValue(ctx, streamKey{}, s)
}

// Spec returns the Spec that the resolver passed to Serve, and whether it has called Serve.
func (s *Stream) Spec() (Spec, bool) { return s.spec, s.served }

// Feed sends an event to the reader of the channel. The channel has room for one event: Feed blocks until the previous
// one has been read.
func (s *Stream) Feed(e *model.Event) { s.events <- e }

// Serve starts a subscription for a resolver. With a Stream in the context, it passes the Spec to it and returns at
// once. Otherwise it sends the events itself until ctx ends or the subscription fails, and then closes the channel. The
// channel cannot report the error; use Follower.Run if you need it.
func (h *Hub) Serve(ctx context.Context, spec Spec, r Request) (<-chan *model.Event, error) {
	if s, ok := ctx.Value(streamKey{}).(*Stream); ok {
		if s.served {
			return nil, errors.New("a stream carries one subscription")
		}
		s.spec, s.served = spec, true
		return s.events, nil
	}
	f, err := h.Scan(spec).Follow(ctx, r)
	if err != nil {
		return nil, err
	}
	events := make(chan *model.Event)
	go func() {
		defer close(events)
		_ = f.Run(ctx, func(e *model.Event) error {
			select {
			case events <- e:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()
	return events, nil
}

// Run calls yield with each event until ctx ends, yield returns an error, or the subscription cannot continue
// (COMPACTED, UNAVAILABLE). It returns the reason.
func (f *Follower) Run(ctx context.Context, yield func(*model.Event) error) error {
	timer := time.NewTimer(time.Until(f.Due()))
	defer timer.Stop()
	for {
		changed := f.scan.hub.Changed()
		item, err := f.Next(time.Now())
		switch {
		case errors.Is(err, ErrBehind):
			if err := f.Load(ctx); err != nil {
				return err
			}
			continue
		case err != nil:
			return err
		case item.Type != "":
			if err := yield(item.Event(time.Now())); err != nil {
				return err
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			continue
		}
		timer.Reset(time.Until(f.Due()))
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
