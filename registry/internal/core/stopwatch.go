package core

import (
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Stopwatches measure how long ago this server first saw the events on which apps wait. They use the monotonic clock,
// so setting the wall clock neither admits a replica early nor fails a release. After a restart of the server they
// begin again, because it has not seen what happened meanwhile.
type Stopwatches struct {
	mu    sync.Mutex
	ofApp map[model.AppID]map[event]time.Time
}

// event identifies something that happened to an object, by its time in the state.
type event struct {
	object string
	at     int64
}

// Laps is one reading of the stopwatches of an app.
type Laps struct {
	before, now map[event]time.Time
	Next        time.Duration // until the first span that is still running ends; 0: there is none
}

// Observe calls observe, and discards the stopwatches of the app that it has not asked for.
func (s *Stopwatches) Observe(id model.AppID, observe func(*Laps)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &Laps{before: s.ofApp[id], now: map[event]time.Time{}}
	observe(l)
	if s.ofApp == nil {
		s.ofApp = map[model.AppID]map[event]time.Time{}
	}
	if s.ofApp[id] = l.now; len(l.now) == 0 {
		delete(s.ofApp, id)
	}
}

// Elapsed reports whether span has passed since an event was first seen.
func (l *Laps) Elapsed(object string, at time.Time, span time.Duration) bool {
	e := event{object, at.UnixMicro()}
	began, known := l.before[e]
	if !known {
		began = time.Now()
	}
	l.now[e] = began
	left := span - time.Since(began)
	if left > 0 && (l.Next == 0 || left < l.Next) {
		l.Next = left
	}
	return left <= 0
}
