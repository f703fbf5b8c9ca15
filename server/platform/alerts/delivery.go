package alerts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
)

const (
	// The pause between attempts doubles up to longestPause. After undeliveredAfter, it is slowPause.
	longestPause     = 30 * time.Second
	slowPause        = 2 * time.Minute
	undeliveredAfter = 15 * time.Minute
	// longestRetryAfter limits the pause that a receiver can ask for.
	longestRetryAfter = time.Hour
	// partialKept is the time for which a message that one recipient has accepted waits for the others.
	partialKept = 24 * time.Hour
)

// collectResults notes deliveries in the ledger, and forgets removed targets.
func (w *watcher) collectResults(v View, all []*target) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.links, func(uid string, _ []*link) bool {
		return !slices.ContainsFunc(all, func(t *target) bool { return t.UID == uid })
	})
	for _, t := range all {
		links := w.linksOf(t)
		toSettle, doneFor := w.messagesToSettle(v, t, links)
		for key, m := range toSettle {
			reached := slices.Clone(m.Reached)
			if doneFor != nil && !slices.Contains(reached, doneFor.id) {
				reached = append(reached, doneFor.id)
			}
			waits := slices.ContainsFunc(links, func(l *link) bool { return !slices.Contains(reached, l.id) })
			if len(reached) > len(m.Reached) && waits {
				w.ledger.unsaved[key] = &queued{m.Message, reached, cmp.Or(m.ReachedAt, w.now())}
			} else if !waits || len(reached) > 0 && w.now().Sub(m.ReachedAt) > partialKept {
				w.ledger.unsaved[key] = nil
			}
		}
		for _, l := range links {
			l.delivered = ""
		}
	}
}

// messagesToSettle returns the messages that one recipient no longer needs, and that recipient: the message that it has
// just accepted, and the all-clears which that message makes obsolete. A long queue is thus not read again after each
// delivery. If no recipient has accepted a message, it returns all messages of the target, and nil.
func (w *watcher) messagesToSettle(v View, t *target, links []*link) (map[string]*queued, *link) {
	found := map[string]*queued{}
	for key, m := range w.ledger.queue(v, t, true) {
		if k := slices.IndexFunc(links, func(l *link) bool { return l.delivered == key }); k >= 0 {
			maps.DeleteFunc(found, func(_ string, earlier *queued) bool { return !makesObsolete(m, earlier) })
			found[key] = m
			return found, links[k]
		}
		found[key] = m
	}
	return found, nil
}

// makesObsolete reports whether a delivered alert has overtaken the all-clear of the same problem, as it can after a
// rejection. That all-clear would arrive last, and call the subject well while it is down.
func makesObsolete(delivered, earlier *queued) bool {
	isSameProblem := delivered.Subject == earlier.Subject && delivered.Code == earlier.Code
	return isSameProblem && delivered.Type == notify.Problem && earlier.Type == notify.Resolved
}

// startAttempts makes one attempt at a time for each target, to the recipient that has waited longest.
func (w *watcher) startAttempts(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.core.View()
	if base.IsDrill(v) {
		return
	}
	for _, t := range allTargets(v) {
		links := slices.Clone(w.links[t.UID])
		if slices.ContainsFunc(links, func(l *link) bool { return l.busy || l.delivered != "" }) {
			continue
		}
		slices.SortStableFunc(links, func(a, b *link) int { return a.next.Compare(b.next) })
		for _, l := range links {
			if !time.Now().Before(l.next) && w.startAttempt(ctx, v, t, l) {
				break
			}
		}
	}
}

func (w *watcher) startAttempt(ctx context.Context, v View, t *target, l *link) bool {
	cannotStore := w.storageFailure() != nil
	if t.isHeartbeat() && cannotStore {
		return false
	}
	key, m := w.nextMessage(v, t, l, cannotStore)
	if m == nil && !t.isHeartbeat() {
		clear(l.rejected)
		return false
	}
	l.busy = true
	l.next = time.Now().Add(t.HeartbeatEvery)
	to := l.address
	w.attempts.Go(func() {
		if err := w.sendMessage(ctx, t, to, m); ctx.Err() == nil {
			w.finishAttempt(t, l, key, m, err)
		}
	})
	return true
}

func (w *watcher) nextMessage(v View, t *target, l *link, withUnsaved bool) (string, *notify.Message) {
	for key, m := range w.ledger.queue(v, t, withUnsaved) {
		if !l.rejected[m.Alert] && !slices.Contains(m.Reached, l.id) {
			return key, &m.Message
		}
	}
	return "", nil
}

// finishAttempt records the result of a message, or of a heartbeat if m is nil.
func (r *Area) finishAttempt(t *target, l *link, key string, m *notify.Message, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l.busy = false
	if err == nil {
		l.delivered = key
		l.markWorking(r.now())
		if m != nil {
			controller.Wake(r.wake)
		}
		return
	}
	if l.problem != err.Error() || l.failingSince.IsZero() {
		r.core.Logger.Warn("cannot deliver to an alert target; retrying", "target", t.Name, "err", l.label+err.Error())
	}
	l.problem = err.Error()
	if l.deliveredAt == nil && l.failingSince.IsZero() { // a former leader may have tried for long
		if wasUndelivered(r.core.View(), t) {
			l.failingSince = time.Now().Add(-undeliveredAfter)
		} else if m != nil {
			l.failingSince = time.Now().Add(-max(r.now().Sub(m.At), 0))
		}
	}
	l.failingSince = cmp.Or(l.failingSince, time.Now())
	pause := min(max(time.Since(l.failingSince), passEvery), longestPause)
	if l.isUndelivered() {
		pause = slowPause
	}
	if m == nil {
		pause = min(pause, t.HeartbeatEvery)
	} else if errors.Is(err, notify.ErrRejected) {
		l.rejected[m.Alert] = true
	}
	if busy, ok := errors.AsType[*notify.BusyError](err); ok {
		pause = max(pause, min(busy.RetryAfter, longestRetryAfter))
	}
	l.next = time.Now().Add(pause)
}
