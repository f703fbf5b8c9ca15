package controller

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/server/base/watch"
)

// RetryAfter is the usual time until the next pass, if a commit has failed or an object waits for time to pass.
const RetryAfter = time.Second

const (
	// These pauses collect several changes, or several wake-ups, for one pass.
	changePause = 20 * time.Millisecond
	wakePause   = 200 * time.Millisecond
	// restFactor limits a busy loop's share of a core: it pauses this many times as long as it has worked.
	restFactor = 4
)

// Loop runs the passes of a controller, one at a time.
type Loop struct {
	// Pass does the work, and returns the longest time until the next pass.
	Pass func(context.Context) time.Duration
	// Hub starts a pass after each commit, and Wake after each value. Both may be nil.
	Hub  *watch.Hub
	Wake <-chan struct{}
	// Awaited starts a pass without a pause after each value, because a caller waits for its result. Callers that arrive
	// during a pass share the next one. It may be nil.
	Awaited <-chan struct{}
	// LongestRest limits the pause after a long pass, which may only have waited for the database.
	LongestRest time.Duration
	// Prompt counts the pause from the last pass, so the first change after a quiet time does not wait.
	Prompt bool
}

// Run runs the first pass at once, and returns nil when ctx ends.
func (l Loop) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		var changed <-chan struct{}
		if l.Hub != nil {
			changed = l.Hub.Changed() // requested before the pass reads the state, so that no change is missed
		}
		began := time.Now()
		next := l.Pass(ctx)
		rest := min(restFactor*time.Since(began), l.LongestRest)
		ended := time.Now()
		select {
		case <-ctx.Done():
		case <-changed:
			pause := max(changePause, rest)
			if l.Prompt {
				pause -= time.Since(ended)
			}
			l.pause(ctx, pause)
		case <-l.Wake:
			l.pause(ctx, max(wakePause, rest))
		case <-l.Awaited:
		case <-time.After(next):
		}
	}
	return nil
}

// pause waits for some time, unless ctx ends or a caller awaits the next pass.
func (l Loop) pause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-l.Awaited:
	case <-time.After(duration):
	}
}

// Wake sends to a channel with room for one value, such as Loop.Wake. It never blocks: if a value waits already, the
// receiver is about to wake up anyway.
func Wake(due chan<- struct{}) {
	select {
	case due <- struct{}{}:
	default:
	}
}
