package quorum

import (
	"context"
	"sync"
)

// signal wakes all goroutines that wait for a condition. The zero value works.
type signal struct {
	mu   sync.Mutex
	next chan struct{}
}

func (s *signal) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

func (s *signal) raised() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// await returns true once a condition holds, and false if ctx ends first.
func (s *signal) await(ctx context.Context, holds func() bool) bool {
	for {
		raised := s.raised()
		if holds() {
			return true
		}
		select {
		case <-raised:
		case <-ctx.Done():
			return false
		}
	}
}
