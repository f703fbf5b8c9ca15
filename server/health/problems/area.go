package problems

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/health/uptime"
)

const (
	// Conditions and symptoms are polled. A poll that takes long is followed by pollRest times as much rest.
	pollEvery, slowestPoll = 4 * time.Second, 15 * time.Second
	pollRest               = 200
)

// Area keeps the list of problems current, and records its changes. Its methods are safe for concurrent use.
type Area struct {
	core *base.Core
	// explainer returns one for the whole, newest state. With poll, it also observes the symptoms again.
	explainer func(poll bool) explain.Explainer
	queue     controller.Queue[explain.Unit]
	uptime    *uptime.Area

	mu         sync.Mutex
	units      map[explain.Unit][]*explain.Finding // those that each poll judges
	current    map[string]*explain.Finding         // by key; replaced, never changed
	episodes   map[string]*episode                 // by key; nil until the stored problems were taken over
	tolerated  map[string]time.Time                // when such findings were first seen, by key
	conditions map[model.ConditionName]bool        // those that this area has declared to hold
	recalled   []*state.Problem                    // inherited, and neither observed nor ruled out yet
	began      time.Time
	judgedAt   time.Time // by the wall clock
	polledAt   time.Time
	nextPoll   time.Time
	pass       uptime.Pass // what was judged since the last pass

	unstored []*model.Change // only Run uses it
}

// New returns the area. It starts nothing.
func New(c *base.Core, explainer func(poll bool) explain.Explainer, history *uptime.Area) *Area {
	return &Area{
		core:      c,
		explainer: explainer,
		uptime:    history,
		units:     map[explain.Unit][]*explain.Finding{},
		pass:      uptime.NewPass(),
	}
}

// Run judges and stores until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-delay.Tick(r.core.Opts.SweepInterval):
		}
		if r.core.Leading() == nil {
			r.storeChanges(ctx, r.runPass(ctx))
		}
	}
}

func (r *Area) runPass(ctx context.Context) []*model.Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.judge(ctx, !time.Now().Before(r.nextPoll))
	r.pass.AwaitsIngresses = slices.ContainsFunc(r.recalled, func(p *state.Problem) bool {
		return p.Code == model.HostNotServed
	})
	r.uptime.Observe(r.pass)
	r.pass = uptime.NewPass()
	if len(r.unstored) >= mostUnstored {
		return nil
	}
	return r.advanceEpisodes()
}

// Recent returns the findings of the last pass. Callers must not change them.
func (r *Area) Recent() map[string]*explain.Finding {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// Current returns the findings of this moment. Callers must not change them.
func (r *Area) Current(ctx context.Context) map[string]*explain.Finding {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.judge(ctx, true)
	return r.current
}

// List returns the problems of this moment that the caller may see, worst first. The first ones, up to explained, have
// their texts.
func (r *Area) List(ctx context.Context, explained int) []*model.Problem {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.judge(ctx, true)
	v, all := r.core.ViewFor(ctx), []*model.Problem{}
	for _, f := range explain.Ranked(r.current) {
		if p := r.identify(f); state.SeesProblem(v, v.Scope, p) {
			if len(all) < explained {
				addTexts(p, f)
			}
			all = append(all, &p.Problem)
		}
	}
	return all
}

// judge brings the findings up to date. It needs r.mu.
func (r *Area) judge(ctx context.Context, poll bool) {
	began, now := time.Now(), r.now()
	work := r.queue.Take(ctx, r.core.Hub)
	work.All = work.All || r.judgedAt.Sub(now) > time.Minute // the clock was set back
	r.judgedAt = now
	poll = poll || work.All
	if !poll && len(work.Changes) == 0 {
		return
	}
	e, due := r.explainer(poll), work.Keys
	if r.episodes == nil {
		r.takeOver(e.View)
	}
	if poll {
		for u := range r.units {
			due[u] = true
		}
	}
	if work.All {
		for u := range e.Units() {
			due[u] = true
		}
	}
	e.AddAffected(work.Changes, due, r.pass.Groups)
	r.pass.All = r.pass.All || work.All
	r.pass.Polled = r.pass.Polled || poll
	if r.judgeUnits(e, due) || poll {
		r.current = e.Trace(r.observe(e))
	}
	if poll {
		r.polledAt = began
		r.nextPoll = began.Add(min(max(pollEvery, pollRest*time.Since(began)), slowestPoll))
	}
}

// judgeUnits reports whether one of the units has or had a problem.
func (r *Area) judgeUnits(e explain.Explainer, due map[explain.Unit]bool) (concerned bool) {
	for u := range due {
		found, unsettled := e.Judge(u)
		concerned = concerned || len(found)+len(r.units[u]) > 0
		if unsettled {
			r.units[u] = found
		} else {
			delete(r.units, u)
		}
	}
	return concerned
}

func (r *Area) now() time.Time { return state.Stamp(r.core.Opts.Now()) }
