// Package workers runs goroutines that are added over time, under one context and one function that waits for them.
package workers

import (
	"context"
	"sync"

	"github.com/muster-cloud/muster/agent/internal/loop"
)

// Pool runs each worker in its own goroutine, without a limit. It is safe for concurrent use.
type Pool struct {
	mu      sync.Mutex
	pending []func(context.Context) // workers that Run has not started yet
	added   loop.Signal
}

// New returns a Pool without workers.
func New() *Pool { return &Pool{added: loop.NewSignal()} }

// Add queues a worker for Run, and never blocks. The worker has to return when its context ends.
func (p *Pool) Add(worker func(context.Context)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = append(p.pending, worker)
	p.added.Raise()
}

// Run starts the queued workers until ctx ends. It returns nil after all started workers have returned.
func (p *Pool) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		for _, worker := range p.takePending() {
			running.Go(func() { worker(ctx) })
		}
		if !p.added.Wait(ctx) {
			return nil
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
