package await

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// startedAfter is the time that the process of a service without a check must run before --wait counts the service as
// started. It doubles after each crash, at most longestStart times.
const (
	startedAfter = 500 * time.Millisecond
	longestStart = 5
)

// startWatch measures how long a service without a check has been running. Such a service is HEALTHY as soon as its
// process runs, even if that crashes a moment later.
type startWatch struct {
	timer   *time.Timer
	running bool  // the timer runs, or has just expired
	run     int64 // the generation and
	restart int   // the number of restarts of the run that it measures
	crashes int   // runs that ended too early
}

func newStartWatch() startWatch {
	s := startWatch{timer: time.NewTimer(time.Hour)}
	s.timer.Stop()
	return s
}

// pending reports whether a service that reached its goal has to run for longer. It starts the timer for a new run, and
// stops it when the run has ended.
func (w *startWatch) pending(s *client.Service, outcome kit.Verdict) bool {
	starts := outcome == kit.Reached && s.Status == model.ServiceRunning && len(s.Checks) == 0 && !s.Announced
	same := w.run == s.Generation && w.restart == s.Restarts
	if w.running && (!starts || !same) {
		w.timer.Stop()
		w.running = false
		w.crashes = min(w.crashes+1, longestStart)
	}
	if starts && !w.running {
		w.running, w.run, w.restart = true, s.Generation, s.Restarts
		w.timer.Reset(startedAfter << w.crashes)
	}
	return starts
}

// awaitStart ends the wait when a service without a check has been running for long enough.
func (w *serviceWatch) awaitStart(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.start.timer.C:
		}
		w.mu.Lock()
		if w.start.running && w.outcome == kit.Undecided {
			w.outcome = kit.Reached
		}
		err := w.decided()
		w.mu.Unlock()
		if err != nil {
			return err
		}
	}
}
