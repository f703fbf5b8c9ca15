package registry

import (
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// stopwatches measure how long ago this server first saw the events on which apps wait. They use the monotonic clock,
// so setting the wall clock neither admits a replica early nor fails a release. After a restart of the server they
// begin again, because it has not seen what happened meanwhile.
type stopwatches struct {
	mu    sync.Mutex
	ofApp map[model.AppID]map[event]time.Time
}

// event identifies something that happened to an object, by its time in the state.
type event struct {
	object string
	at     int64
}

// laps is one reading of the stopwatches of an app.
type laps struct {
	before, now map[event]time.Time
	next        time.Duration // until the first span that is still running ends; 0: there is none
}

// read calls observe, and discards the stopwatches of the app that it has not asked for.
func (s *stopwatches) read(id model.AppID, observe func(*laps)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &laps{before: s.ofApp[id], now: map[event]time.Time{}}
	observe(l)
	if s.ofApp == nil {
		s.ofApp = map[model.AppID]map[event]time.Time{}
	}
	if s.ofApp[id] = l.now; len(l.now) == 0 {
		delete(s.ofApp, id)
	}
}

// elapsed reports whether span has passed since an event was first seen.
func (l *laps) elapsed(object string, at time.Time, span time.Duration) bool {
	e := event{object, at.UnixMicro()}
	began, known := l.before[e]
	if !known {
		began = time.Now()
	}
	l.now[e] = began
	left := span - time.Since(began)
	if left > 0 && (l.next == 0 || left < l.next) {
		l.next = left
	}
	return left <= 0
}
