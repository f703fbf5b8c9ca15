package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
)

const (
	// flapWindow is the least time between two messages about a subject's problems. A subject whose problem returns
	// within it must be well for as long to get its next all-clear.
	flapWindow = 10 * time.Minute
	// longestGap is the interruption that does not restart the time of a problem, such as the restart of a program.
	longestGap = 5 * time.Second
	// recoverFor is the time in which effects must end after their cause, and a new leader must find conditions.
	recoverFor = 2 * time.Minute
	// maxWaiting is the length of a target's queue from which new problems wait outside of it.
	maxWaiting = 1000
)

// tracker decides from successive surveys which messages are due. It measures with the monotonic clock.
type tracker struct {
	*ledger
	started  time.Time
	episodes map[string]*episode  // the problems without a known cause, by subject
	unwellAt map[string]time.Time // when the subject of a record was last seen unwell, or the record was closed
}

// episode is an uninterrupted problem.
type episode struct {
	id          string
	began, seen time.Time
	critical    time.Time // since when; zero: it is a warning
}

// round is the evaluation of one survey.
type round struct {
	*tracker
	explain.Findings
	view    View
	targets []*target
	now     time.Time
	effects map[string][]string // the subjects of problems, by that of their first cause
	waiting map[*target]int
}

func newTracker(l *ledger) *tracker {
	return &tracker{ledger: l, started: time.Now(), episodes: map[string]*episode{}, unwellAt: map[string]time.Time{}}
}

func (t *tracker) forgetAll() {
	clear(t.episodes)
	clear(t.unwellAt)
	for subject := range t.records {
		t.deleteRecord(subject)
	}
}

func (t *tracker) wellFor(subject string) time.Duration {
	return time.Since(cmp.Or(t.unwellAt[subject], t.started))
}

// applySurvey queues the messages that are due, and returns the open alerts.
func (t *tracker) applySurvey(v View, found explain.Findings, to []*target, now time.Time) []*model.Alert {
	r := &round{
		tracker:  t,
		Findings: found,
		view:     v,
		targets:  to,
		now:      now,
		waiting:  map[*target]int{},
	}
	for _, target := range to {
		r.waiting[target] = core.Count(storedKeys(v, target))
	}
	for subject, o := range t.records {
		// An app that is being deployed again has not recovered yet.
		busy := found.Verdicts[subject].Severity == model.SeverityBusy && !isNode(subject)
		if o.isOpen() && (found.Problems[subject] != nil || busy) {
			t.unwellAt[subject] = time.Now()
		}
	}
	for _, subject := range r.groupByCause() {
		r.reportProblem(subject, r.extendEpisode(subject))
	}
	maps.DeleteFunc(t.episodes, func(_ string, e *episode) bool { return time.Since(e.seen) > longestGap })
	for _, subject := range slices.Sorted(maps.Keys(t.records)) {
		r.updateRecord(subject)
	}
	return r.listOpen()
}

func isNode(subject string) bool { return strings.HasPrefix(subject, "node/") }

func (r *round) extendEpisode(subject string) *episode {
	e := r.episodes[subject]
	if e == nil {
		e = &episode{id: newID(), began: time.Now()}
		r.episodes[subject] = e
	}
	e.seen = time.Now()
	if r.Problems[subject].Severity == model.SeverityCritical {
		e.critical = cmp.Or(e.critical, e.seen)
	} else {
		e.critical = time.Time{}
	}
	return e
}

// reportProblem queues a message for each target for which it is due.
func (r *round) reportProblem(subject string, e *episode) {
	due := slices.DeleteFunc(slices.Clone(r.targets), func(t *target) bool { return !r.isDue(subject, e, t) })
	if len(due) == 0 || r.isMuted(subject) {
		return
	}
	before := r.records[subject]
	o := &record{ID: e.id, Since: r.now.Add(-time.Since(e.began)), Flapping: before != nil}
	if before.isOpen() {
		o = new(*before)
	}
	o.Told = map[string]notice{}
	maps.Copy(o.Told, core.ValueOrZero(before).Told)
	why := r.Problems[subject].Explain()
	o.Severity = r.Problems[subject].Severity
	o.Summary = model.Printable(why.Summary, model.MaxReasonBytes)
	for _, t := range due {
		o.Told[t.UID] = notice{Alert: o.ID, Severity: o.Severity, At: r.now}
		r.queueMessage(t, r.problemMessage(subject, o, why))
		r.waiting[t]++
	}
	r.unwellAt[subject] = time.Now()
	r.putRecord(subject, o)
}

// isDue reports whether a target is to be told now. It is told again only if a warning has become critical.
func (r *round) isDue(subject string, e *episode, t *target) bool {
	o := r.records[subject]
	last := core.ValueOrZero(o).Told[t.UID]
	began := e.began
	if o.awaitsAllClear(t) {
		if last.Severity == model.SeverityCritical || e.critical.IsZero() {
			return false
		}
		began = e.critical
	}
	after := *cmp.Or(r.Problems[subject].Settings.AlertAfter, &t.After)
	rested := r.now.Sub(last.At).Abs() >= flapWindow // the clock may have been set back
	return time.Since(began) >= after && rested && r.waiting[t] < maxWaiting &&
		!hasSilence(r.view, "target/"+t.Name, r.now)
}

func (r *round) isMuted(subject string) bool {
	if f := r.Problems[subject]; f != nil && f.Settings.Alerts != nil && !*f.Settings.Alerts {
		return true
	}
	return isSilenced(r.view, subject, r.now)
}

// updateRecord closes a record whose problem is over, and deletes it when it can no longer show a flap.
func (r *round) updateRecord(subject string) {
	o := new(*r.records[subject])
	if o.Closed {
		if r.wellFor(subject) >= flapWindow && r.episodes[subject] == nil {
			r.deleteRecord(subject)
			delete(r.unwellAt, subject)
		}
		return
	}
	o.Covers = r.effects[subject]
	if r.isOver(subject, o) {
		m := r.allClear(subject, o)
		for _, t := range r.targets {
			if o.awaitsAllClear(t) {
				r.queueMessage(t, m)
			}
		}
		o.Closed = true
		o.Summary = m.Summary
		r.unwellAt[subject] = time.Now()
		delete(r.episodes, subject)
	}
	r.putRecord(subject, o)
}

func (r *round) isOver(subject string, o *record) bool {
	settle := model.DefaultAlertAfter
	for _, t := range r.targets {
		settle = min(settle, max(t.After, passEvery))
	}
	if o.Flapping {
		settle = flapWindow
	}
	_, seen := r.unwellAt[subject]
	if !seen && strings.HasPrefix(subject, "cluster/") { // most conditions are not stored
		settle = max(settle, recoverFor)
	}
	return r.hasEnded(subject) && r.wellFor(subject) >= settle
}
