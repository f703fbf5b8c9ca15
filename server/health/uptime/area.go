package uptime

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

const (
	// markEvery limits how much observed time a crash turns into a gap.
	markEvery second = 60
	// longestPause is the delay of a pass from which the server counts as suspended.
	longestPause = 30 * time.Second
	saveWithin   = 5 * time.Second
)

// Area records and reports the uptime of groups. Its methods are safe for concurrent use.
type Area struct {
	core      *base.Core
	explainer func() explain.Explainer
	wake      chan struct{}

	pendingMu sync.Mutex
	pending   Pass // merged from those that Run has not taken yet

	mu     sync.Mutex
	ledger *ledger // nil until it is loaded

	// Only Run uses these.
	downOwners map[model.GroupKey]bool
	markedAt   second
	passedAt   time.Time // by the monotonic clock, in whole seconds since the first pass
}

// Pass is the result of a pass of package problems.
type Pass struct {
	Groups map[model.GroupKey]bool // those that may have changed
	All    bool                    // any may have changed
	Polled bool                    // the symptoms are new
	// AwaitsIngresses reports that a domain had a problem under the previous leader, which this one cannot check yet.
	AwaitsIngresses bool
}

// NewPass returns a pass without groups.
func NewPass() Pass { return Pass{Groups: map[model.GroupKey]bool{}} }

// New returns the area. It starts nothing. explainer returns one for the whole, newest state.
func New(c *base.Core, explainer func() explain.Explainer) *Area {
	return &Area{
		core:       c,
		explainer:  explainer,
		wake:       make(chan struct{}, 1),
		downOwners: map[model.GroupKey]bool{},
	}
}

// Observe has Run record a pass. It does not block. Time without calls is not observed.
func (r *Area) Observe(pass Pass) {
	r.pendingMu.Lock()
	defer r.pendingMu.Unlock()
	maps.Copy(pass.Groups, r.pending.Groups)
	pass.All = pass.All || r.pending.All
	pass.Polled = pass.Polled || r.pending.Polled
	r.pending = pass
	controller.Wake(r.wake)
}

func (r *Area) takePending() Pass {
	r.pendingMu.Lock()
	defer r.pendingMu.Unlock()
	pass := r.pending
	r.pending = Pass{}
	return pass
}

// Run records and saves until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	isFailing := false
	for {
		select {
		case <-ctx.Done():
			r.markLastPass(context.WithoutCancel(ctx))
			return nil
		case <-r.wake:
		}
		err := r.withLedger(ctx, r.recordPass)
		if err == nil {
			err = r.save(ctx)
		}
		if err != nil && !isFailing && ctx.Err() == nil {
			r.core.Logger.Warn("the uptime of services is not saved; trying again", "err", err)
		}
		isFailing = err != nil
	}
}

// withLedger calls use with the lock held. The first call loads the ledger, so the server's start does not wait for it.
func (r *Area) withLedger(ctx context.Context, use func(*ledger)) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ledger == nil {
		if r.ledger, err = r.load(ctx); err != nil {
			return err
		}
	}
	use(r.ledger)
	return nil
}

func (r *Area) load(ctx context.Context) (*ledger, error) {
	until, err := r.core.Store.ObservedUntil(ctx)
	if err != nil {
		return nil, err
	}
	loaded := newLedger()
	err = r.core.Store.ReadUptime(ctx, func(row model.UptimeRow) {
		if err := loaded.loadRow(row); err != nil {
			r.core.Logger.Error("a damaged row of the table uptime is ignored", "group", row.GroupID, "day", row.Day, "err", err)
		}
	})
	if err != nil {
		return nil, err
	}
	loaded.now = second(until.Unix())
	loaded.advance(r.clock(), 0, 0)
	return loaded, nil
}

func (r *Area) clock() second { return second(r.core.Opts.Now().Unix()) }

// takeElapsed returns the whole seconds since its last call, and keeps the rest for the next.
func (r *Area) takeElapsed() second {
	if r.passedAt.IsZero() {
		r.passedAt = time.Now()
	}
	elapsed := time.Since(r.passedAt).Truncate(time.Second)
	r.passedAt = r.passedAt.Add(elapsed)
	return second(elapsed / time.Second)
}

// save stores what has changed. Only Run changes a loaded ledger, so it reads that without the lock.
func (r *Area) save(ctx context.Context) error {
	ledger := r.ledger
	if len(ledger.unsaved) == 0 {
		if len(ledger.groups) == 0 || ledger.now-r.markedAt < markEvery {
			return nil
		}
		r.markedAt = ledger.now
		return r.core.Store.MarkObserved(ctx, ledger.now.time())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveWithin)
	defer cancel()
	if err := r.core.Store.SaveUptime(ctx, ledger.unsavedRows(), ledger.now.time()); err != nil {
		return err
	}
	ledger.unsaved = map[rowKey]bool{}
	r.markedAt = ledger.now
	return nil
}

// markLastPass dates the gap that follows a shutdown.
func (r *Area) markLastPass(ctx context.Context) {
	if r.markedAt != 0 && len(r.ledger.unsaved) == 0 {
		_ = r.core.Store.MarkObserved(ctx, r.ledger.now.time()) // otherwise the gap begins up to a minute earlier
	}
}

// Report returns the uptime of a group for some days, or nil, as for a one-shot. A view with a scope gets only that of
// its apps, since their creation: an earlier app with the name, and other services with the name of one that it sees,
// may be foreign.
func (r *Area) Report(ctx context.Context, v state.View, key model.GroupKey, days int) (*model.Uptime, error) {
	owner := explain.OwnerOfGroup(v, key)
	if owner != nil && owner.IsOneShot {
		return nil, nil
	}
	var hiddenUntil second
	if !v.Scope.All() {
		if owner == nil {
			return nil, nil
		}
		hiddenUntil = second(owner.CreatedAt.Unix())
	}
	var report *model.Uptime
	err := r.withLedger(ctx, func(l *ledger) { report = l.report(key, days, hiddenUntil) })
	return report, err
}

// Recorded returns all groups that have a history, in no order.
func (r *Area) Recorded(ctx context.Context) (keys []model.GroupKey, err error) {
	err = r.withLedger(ctx, func(l *ledger) {
		for key, history := range l.groups {
			last := history.last()
			if last.Status != unregistered || last.Since >= l.firstDay(model.MaxUptimeDays) {
				keys = append(keys, key)
			}
		}
	})
	return keys, err
}
