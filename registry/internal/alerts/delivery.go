package alerts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

const (
	// The pause between attempts doubles up to longestPause. After undeliveredAfter, it is slowPause.
	longestPause     = 30 * time.Second
	slowPause        = 2 * time.Minute
	undeliveredAfter = 15 * time.Minute
)

// link is the state of the deliveries to one target, which has one attempt at a time.
type link struct {
	busy      bool
	next      time.Time       // of the next attempt
	delivered string          // the key of a message that the ledger still has
	rejected  map[string]bool // subjects whose messages let others pass

	deliveredAt  *time.Time
	problem      string
	failingSince time.Time
}

// linkOf needs r.mu.
func (r *Area) linkOf(t *target) *link {
	if r.links[t.UID] == nil {
		r.links[t.UID] = &link{rejected: map[string]bool{}}
	}
	return r.links[t.UID]
}

// collectResults takes delivered messages from the ledger, and forgets removed targets.
func (w *watcher) collectResults(all []*target) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.links, func(uid string, _ *link) bool {
		return !slices.ContainsFunc(all, func(t *target) bool { return t.UID == uid })
	})
	for _, l := range w.links {
		if l.delivered != "" {
			w.ledger.unsaved[l.delivered] = nil
			l.delivered = ""
		}
	}
}

func (w *watcher) startAttempts(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.core.View()
	if core.IsDrill(v) {
		return
	}
	for _, t := range allTargets(v) {
		l := w.linkOf(t)
		if l.busy || l.delivered != "" || time.Now().Before(l.next) {
			continue
		}
		key, m := w.nextMessage(v, t, l)
		if m == nil && !t.isHeartbeat() {
			clear(l.rejected)
			continue
		}
		l.busy = true
		l.next = time.Now().Add(t.HeartbeatEvery)
		w.attempts.Go(func() {
			if err := w.sendMessage(ctx, v, t, m); ctx.Err() == nil {
				w.finishAttempt(t, key, m, err)
			}
		})
	}
}

func (w *watcher) nextMessage(v View, t *target, l *link) (string, *notify.Message) {
	for key, m := range w.ledger.queue(v, t, w.diskFailed) {
		if !l.rejected[m.Subject] {
			return key, m
		}
	}
	return "", nil
}

// finishAttempt records the result of a message, or of a heartbeat if m is nil.
func (r *Area) finishAttempt(t *target, key string, m *notify.Message, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.linkOf(t)
	l.busy = false
	if err == nil {
		l.delivered = key
		l.markWorking(r.now())
		if m != nil {
			r.wakeWatcher()
		}
		return
	}
	if l.problem != err.Error() || l.failingSince.IsZero() {
		r.core.Logger.Warn("cannot deliver to a target of alerts; retrying", "target", t.Name, "err", err)
	}
	l.problem = err.Error()
	if m != nil && l.deliveredAt == nil && l.failingSince.IsZero() { // a former leader may have tried for long
		l.failingSince = time.Now().Add(-max(r.now().Sub(m.At), 0))
	}
	l.failingSince = cmp.Or(l.failingSince, time.Now())
	pause := min(max(time.Since(l.failingSince), passEvery), longestPause)
	if l.isUndelivered() {
		pause = slowPause
	}
	if m == nil {
		pause = min(pause, t.HeartbeatEvery)
	} else if errors.Is(err, notify.ErrRejected) {
		l.rejected[m.Subject] = true
	}
	l.next = time.Now().Add(pause)
}

// setProblem shows a problem of a target until its next delivery.
func (r *Area) setProblem(t *target, problem string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.linkOf(t).problem = problem
}

func (l *link) markWorking(now time.Time) {
	l.deliveredAt = &now
	l.problem = ""
	l.failingSince = time.Time{}
}

func (l *link) isUndelivered() bool {
	return l != nil && !l.failingSince.IsZero() && time.Since(l.failingSince) >= undeliveredAfter
}

// retryNow applies change to the link of a target, and ends its pause.
func (r *Area) retryNow(t *target, change func(*link)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.linkOf(t)
	change(l)
	l.next = time.Time{}
	r.wakeWatcher()
}

// Condition returns ALERTS_UNDELIVERED, or nil if that does not hold.
func (r *Area) Condition(v View) *model.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	var reasons []string
	var longest time.Duration
	for _, t := range allTargets(v) {
		if l := r.links[t.UID]; l.isUndelivered() {
			reasons = append(reasons, t.Name+": "+l.problem)
			longest = max(longest, time.Since(l.failingSince))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return &model.Condition{
		Name:   model.AlertsUndelivered,
		Status: model.Holds,
		Since:  r.now().Add(-longest).Truncate(time.Second),
		Reason: strings.Join(reasons, "; "),
	}
}
