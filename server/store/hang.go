package store

import (
	"sync"
	"time"
)

// hangAfter is the time after which a call that waits for the disk counts as hanging.
const hangAfter = 30 * time.Second

// pendingCalls has the calls that wait for the disk. A disk that stops answering, as a network volume can, returns no
// error: its callers just never return. So only another goroutine can notice that fault, by the age of those calls.
type pendingCalls struct {
	mu    sync.Mutex
	began map[*time.Timer]time.Time // by the timer that logs the call once it hangs
}

// beginCall records a call that waits for the disk until end is called.
func (s *Store) beginCall() (end func()) {
	began := time.Now()
	warning := time.AfterFunc(hangAfter, func() {
		s.o.Logger.Error("a write of the server hangs; mutations are refused until it returns", "path", s.o.Dir)
	})
	p := &s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.began == nil {
		p.began = map[*time.Timer]time.Time{}
	}
	p.began[warning] = began
	return func() {
		p.mu.Lock()
		delete(p.began, warning)
		p.mu.Unlock()
		if !warning.Stop() {
			s.o.Logger.Info("the write that hung has returned", "path", s.o.Dir, "took", time.Since(began))
		}
	}
}

// HangsFor returns for how long the oldest write has been waiting, once that is 30 s or more, and otherwise 0. With
// several servers, a write also waits for a majority of them. HangsFor itself never waits for the disk.
func (s *Store) HangsFor() (longest time.Duration) {
	p := &s.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, began := range p.began {
		longest = max(longest, time.Since(began))
	}
	if longest < hangAfter {
		return 0
	}
	return longest
}
