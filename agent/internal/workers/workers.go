// Package workers runs goroutines that are added over time, under one context and one function that waits for them.
package workers

import (
	"context"
	"sync"
)

// Pool runs each worker in its own goroutine, without a limit. It is safe for concurrent use.
type Pool struct {
	mu      sync.Mutex
	pending []func(context.Context) // workers that Run has not started yet
	added   chan struct{}
}

// New returns a Pool without workers.
func New() *Pool { return &Pool{added: make(chan struct{}, 1)} }

// Add queues a worker for Run, and never blocks. The worker has to return when its context ends.
func (p *Pool) Add(worker func(context.Context)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = append(p.pending, worker)
	select {
	case p.added <- struct{}{}:
	default:
	}
}

// Run starts the queued workers until ctx ends. It returns nil after all started workers have returned.
func (p *Pool) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		for _, worker := range p.takePending() {
			running.Go(func() { worker(ctx) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.added:
		}
	}
}

func (p *Pool) takePending() []func(context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.pending
	p.pending = nil
	return taken
}
