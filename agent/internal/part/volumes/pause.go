package volumes

import (
	"context"
	"slices"
	"sync"
)

// pauseGate keeps the pauses of backups apart from the steps that start or end a writer of the same volume. A waiting
// pause holds no step up, because a step in progress may take a whole grace period. The zero value is open.
type pauseGate struct {
	mu       sync.Mutex
	holders  map[*gateHolder]bool
	released chan struct{} // closed when a holder leaves
}

// gateHolder is a pause or a step.
type gateHolder struct {
	volumes []string
	pauses  bool
}

func (h *gateHolder) excludes(other *gateHolder) bool {
	return (h.pauses || other.pauses) &&
		slices.ContainsFunc(h.volumes, func(name string) bool { return slices.Contains(other.volumes, name) })
}

// enter waits until no holder excludes h. It fails only when ctx ends. leave may be called more than once.
func (g *pauseGate) enter(ctx context.Context, h *gateHolder) (leave func(), err error) {
	for {
		released := g.tryEnter(h)
		if released == nil {
			return sync.OnceFunc(func() { g.leave(h) }), nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// tryEnter returns nil if h has entered, and otherwise what to wait for.
func (g *pauseGate) tryEnter(h *gateHolder) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holders == nil {
		g.holders = map[*gateHolder]bool{}
		g.released = make(chan struct{})
	}
	for other := range g.holders {
		if other.excludes(h) {
			return g.released
		}
	}
	g.holders[h] = true
	return nil
}

func (g *pauseGate) leave(h *gateHolder) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.holders, h)
	close(g.released)
	g.released = make(chan struct{})
}

// HoldOffPauses waits until no backup pauses the writers of these volumes, and keeps backups from doing so until leave
// is called. It fails only when ctx ends. leave may be called more than once.
func (p *Part) HoldOffPauses(ctx context.Context, names []string) (leave func(), err error) {
	return p.pauses.enter(ctx, &gateHolder{volumes: names})
}
