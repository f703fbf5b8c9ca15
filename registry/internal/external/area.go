package external

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Area checks external services. Its methods are safe for concurrent use.
type Area struct {
	core    *core.Core
	fleet   *fleet.Area
	queue   controller.Queue[model.ServiceID] // its keys have results to commit
	wake    chan struct{}
	started chan struct{} // closed when life is set

	mu      sync.Mutex
	life    context.Context // that of Run
	runners map[model.ServiceID]*runner
	// inherited is the revision at which this leader began.
	inherited int64
}

// New returns the area. It starts nothing.
func New(c *core.Core, f *fleet.Area) *Area {
	return &Area{
		core:    c,
		fleet:   f,
		wake:    make(chan struct{}, 1),
		started: make(chan struct{}),
		runners: map[model.ServiceID]*runner{},
	}
}

// Run checks until ctx ends, and returns after the last check has ended.
func (r *Area) Run(ctx context.Context) error {
	r.life, r.inherited = ctx, r.core.View().Head().Revision
	close(r.started)
	defer r.stopRunners()
	const longestRest = 200 * time.Millisecond // it delays the report of a failure
	return controller.Loop{Hub: r.core.Hub, Wake: r.wake, Pass: r.runPass, LongestRest: longestRest}.Run(ctx)
}

func (r *Area) runPass(ctx context.Context) time.Duration {
	work := r.queue.Take(ctx, r.core.Hub)
	err := r.commitResults(ctx, r.updateRunners(work)...)
	r.core.NoteStep(ctx, "store the results of checks", err)
	if err != nil {
		r.queue.Retry(work)
	}
	if err != nil || r.hasRecentSilence(r.core.View()) {
		return controller.RetryAfter
	}
	return controller.FullPassEvery
}

// updateRunners starts, replaces and stops the runners that a pass concerns, and returns those that run.
func (r *Area) updateRunners(work controller.Work[model.ServiceID]) (running []*runner) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range work.Changes {
		if c.Service != nil && c.Service.External != nil {
			work.Keys[c.Service.ID] = true
		}
	}
	if work.All {
		for id := range r.runners {
			work.Keys[id] = true
		}
		for s := range state.ExternalServices(r.core.View()) {
			work.Keys[s.ID] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(work.Keys)) {
		if one := r.updateRunner(id); one != nil {
			running = append(running, one)
		}
	}
	return running
}

// commitResults stores what has changed in the results of some runners, and the doubt that follows from it.
func (r *Area) commitResults(ctx context.Context, runners ...*runner) error {
	writeResults := func(v state.View, w *state.Writes) {
		for _, one := range runners {
			if next, reason := one.observe(v, r.now()); next != nil {
				w.Service(next, reason)
			}
		}
	}
	trial, v := new(state.Writes), r.core.View()
	writeResults(v, trial)
	r.writeDoubt(v, trial)
	if trial.Empty() {
		return nil
	}
	return r.core.MutateAsSystem(ctx, func(v state.View, w *state.Writes) error {
		writeResults(v, w)
		w.Then(func(v state.View, w *state.Writes) error {
			r.writeDoubt(v, w)
			return nil
		})
		return nil
	})
}

// ReportCheck records the result of a TTL check. If that changes its status, it returns after the commit.
func (r *Area) ReportCheck(ctx context.Context, id model.ServiceID, in model.ReportCheckInput) (*model.Service, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-r.started:
	}
	if err := r.core.Leading(); err != nil {
		return nil, err
	}
	one, err := r.deliverReport(id, in)
	if err != nil {
		return nil, err
	}
	if next, _ := one.observe(r.core.View(), r.now()); next != nil {
		if err := r.commitResults(ctx, one); err != nil {
			return nil, err
		}
	}
	if s := r.core.View().Service(id); s != nil && !s.Gone() {
		return s, nil
	}
	return nil, core.ServiceNotFound(id)
}

func (r *Area) deliverReport(id model.ServiceID, in model.ReportCheckInput) (*runner, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.updateRunner(id)
	switch {
	case r.life.Err() != nil:
		return nil, model.Errorf(model.Unavailable, "the server is stopping: report the result again in a moment")
	case core.IsDrill(r.core.View()):
		return nil, model.Errorf(model.Conflict, "this cluster is a drill, and checks nothing: report to the real one")
	case one == nil:
		return nil, core.ServiceNotFound(id)
	}
	return one, one.checker.Report(in.Check, in.Status, redact.Output(in.Output))
}

func (r *Area) now() time.Time { return state.Stamp(r.core.Opts.Now()) }
