package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

const (
	// flapWindow is the least time between two warnings about one problem. A problem that returns
	// within it must be gone for as long to get its next all-clear.
	flapWindow = 10 * time.Minute
	// repeatEvery is the time after which a critical problem is sent again.
	repeatEvery = 24 * time.Hour
	// longestGap is the interruption that does not restart the time of a problem, such as the restart of a program.
	longestGap = 5 * time.Second
	// recoverFor is the time in which effects must end after their cause.
	recoverFor = 2 * time.Minute
	// backUpWithin is that time for the late backup of a volume that was recovered.
	backUpWithin = 15 * time.Minute
	// maxWaiting is the length of a target's queue from which new problems wait outside of it.
	maxWaiting = 1000
)

// tracker decides from successive surveys which messages are due. It measures with the monotonic clock.
type tracker struct {
	*ledger
	started  time.Time
	episodes map[string]*episode  // the problems without a known cause, by key
	unwellAt map[string]time.Time // when the problem of a record was last seen unwell, or the record was closed
	tracedAt map[string]time.Time // when the state last showed the cause of a problem, by key
	// shortOutages has the critical episodes of the last flapWindow that ended before their alert, by key.
	shortOutages map[string][]*episode
	// recentEnds has the times at which the episodes of the last flapWindow ended, by key.
	recentEnds map[string][]time.Time
	// postponement is how long EXPIRY_POSTPONED outlasts its cause.
	postponement time.Duration
	// writeHangsFor is how long a write of the server has been hanging, or 0.
	writeHangsFor time.Duration
}

// episode is an uninterrupted problem.
type episode struct {
	id          string
	began, seen time.Time
	critical    time.Time // since when; zero: it is a warning
	warning     time.Time // the reverse
	eased       time.Time // when it last had been only a warning for flapWindow
	// told has the uids of the targets that this leader has told during the episode.
	told map[string]bool
}

// round is the evaluation of one survey.
type round struct {
	*tracker
	explain.Findings
	view    View
	targets []*target
	now     time.Time
	effects map[string][]string // the keys of problems, by that of their first cause
	waiting map[*target]int
	// effectSubjects has the results of unmutedEffects.
	effectSubjects map[string][]subject
	// continued has the conditions that go on as a more specific problem, and so get no all-clear yet.
	continued map[string]bool
}

func newTracker(l *ledger, postponement time.Duration) *tracker {
	return &tracker{
		ledger:       l,
		started:      time.Now(),
		episodes:     map[string]*episode{},
		unwellAt:     map[string]time.Time{},
		tracedAt:     map[string]time.Time{},
		shortOutages: map[string][]*episode{},
		recentEnds:   map[string][]time.Time{},
		postponement: postponement,
	}
}

func (t *tracker) forgetAll() {
	clear(t.episodes)
	clear(t.unwellAt)
	clear(t.shortOutages)
	clear(t.recentEnds)
	for key := range t.records {
		t.deleteRecord(key)
	}
}

func (t *tracker) wellFor(key string) time.Duration {
	return time.Since(cmp.Or(t.unwellAt[key], t.started))
}

// applySurvey queues the messages that are due, and returns the open alerts.
func (t *tracker) applySurvey(v View, found explain.Findings, to []*target, now time.Time) []*model.Alert {
	r := &round{
		tracker:   t,
		Findings:  found,
		view:      v,
		targets:   to,
		now:       now,
		waiting:   map[*target]int{},
		continued: map[string]bool{},

		effectSubjects: map[string][]subject{},
	}
	for _, target := range to {
		reachedNobody := func(key string) bool { return len(messages.Get(v, key).Reached) == 0 }
		r.waiting[target] = base.Count(state.Where(storedKeys(v, target), reachedNobody))
	}
	for key, o := range t.records {
		// An app that is being deployed again has not recovered yet.
		verdict, _ := explain.VerdictOf(found, key)
		busy := verdict.Severity == model.SeverityBusy && !isNode(key)
		if o.isOpen() && (found.Problems[key] != nil || busy) {
			t.unwellAt[key] = time.Now()
		}
	}
	for _, key := range r.groupByCause() {
		r.reportProblem(key, r.extendEpisode(key))
	}
	t.endEpisodes()
	for _, key := range slices.Sorted(maps.Keys(t.records)) {
		r.updateRecord(key)
	}
	return r.listOpen()
}

// endEpisodes forgets the problems that are gone, but remembers short outages.
func (t *tracker) endEpisodes() {
	for key, e := range t.episodes {
		if time.Since(e.seen) <= longestGap {
			continue
		}
		t.endEpisode(key)
		if !e.critical.IsZero() {
			t.shortOutages[key] = append(t.shortOutages[key], e)
		}
	}
	for key, outages := range t.shortOutages {
		t.shortOutages[key] = slices.DeleteFunc(outages, func(e *episode) bool { return time.Since(e.seen) > flapWindow })
		if len(t.shortOutages[key]) == 0 || t.records[key].isOpen() {
			delete(t.shortOutages, key)
		}
	}
	for key, ends := range t.recentEnds {
		t.recentEnds[key] = slices.DeleteFunc(ends, func(end time.Time) bool { return time.Since(end) > flapWindow })
		if len(t.recentEnds[key]) == 0 {
			delete(t.recentEnds, key)
		}
	}
}

func (t *tracker) endEpisode(key string) {
	if e := t.episodes[key]; e != nil {
		t.recentEnds[key] = append(t.recentEnds[key], e.seen)
		delete(t.episodes, key)
	}
}

// recentDowntime returns the time that counts towards the alert of a problem that keeps returning.
func (t *tracker) recentDowntime(key string) (sum time.Duration) {
	if len(t.shortOutages[key]) < 2 {
		return 0
	}
	for _, outage := range t.shortOutages[key] {
		sum += outage.seen.Sub(outage.critical) + passEvery
	}
	return sum
}

func isNode(key string) bool { return strings.HasPrefix(key, "node/") }

func (r *round) extendEpisode(key string) *episode {
	e := r.episodes[key]
	if e == nil {
		lasted := r.recentDowntime(key)
		if key == explain.ConditionSubject(model.DiskFailed) { // a hanging write becomes a problem only after a while
			lasted += r.writeHangsFor
		}
		e = &episode{id: newID(), began: time.Now().Add(-lasted), told: map[string]bool{}}
		r.episodes[key] = e
	}
	e.seen = time.Now()
	if r.severityOf(key) == model.SeverityCritical {
		e.critical = cmp.Or(e.critical, e.seen)
		e.warning = time.Time{}
	} else {
		e.critical = time.Time{}
		e.warning = cmp.Or(e.warning, e.seen)
		if e.seen.Sub(e.warning) >= flapWindow {
			e.eased = e.seen
		}
	}
	return e
}

// severityOf is critical also for a warning that stands for a critical effect.
func (r *round) severityOf(key string) model.Severity {
	for _, effect := range r.effects[key] {
		if r.Problems[effect].Severity == model.SeverityCritical {
			return model.SeverityCritical
		}
	}
	return r.Problems[key].Severity
}

// reportProblem queues a message for each target for which it is due.
func (r *round) reportProblem(key string, e *episode) {
	due := slices.DeleteFunc(slices.Clone(r.targets), func(t *target) bool {
		return !r.isDue(key, e, t) || r.routeTo(t, key).isEmpty()
	})
	if len(due) == 0 || r.isMuted(key) {
		return
	}
	before := r.records[key]
	o := &record{ID: e.id, Since: r.now.Add(-time.Since(e.began)), Flapping: before != nil}
	if before.isOpen() {
		o = new(*before)
	}
	o.Told = map[string]notice{}
	maps.Copy(o.Told, base.ValueOrZero(before).Told)
	why := r.Problems[key].Explain()
	o.Severity = r.severityOf(key)
	o.Code = r.Problems[key].Code
	cause := r.subjectOf(key)
	o.Labels = cause.labels
	o.Summary = model.Printable(cutOutput(summaryOf(r.Problems[key], why), why.Outputs), model.MaxReasonBytes)
	for _, t := range due {
		route := r.routeTo(t, key)
		m := r.problemMessage(key, o, why, route.affected)
		if !route.isSelected {
			m = limitToEffects(m, t.Project, cause, route.affected)
		}
		told := notice{Alert: o.ID, Severity: o.Severity, At: r.now, Occurrence: r.Problems[key].Occurrence}
		if m.Subject != cause.name {
			told.Subject, told.Summary = m.Subject, m.Summary
		}
		o.Told[t.UID] = told
		r.queueMessage(t, m)
		r.waiting[t]++
		e.told[t.UID] = true
	}
	r.unwellAt[key] = time.Now()
	r.putRecord(key, o)
}

// isDue reports whether a target is to be told now. It is told again when the problem becomes critical, and while it is:
// daily, for each new occurrence, and when a later outage of a flapping problem has lasted for flapWindow.
func (r *round) isDue(key string, e *episode, t *target) bool {
	o := r.records[key]
	last := base.ValueOrZero(o).Told[t.UID]
	age := r.now.Sub(last.At).Abs() // the clock may have been set back
	began, rest := e.began, flapWindow
	if o.awaitsAllClear(t) {
		began = e.critical
		isNewOccurrence := last.Occurrence != 0 && last.Occurrence != r.Problems[key].Occurrence
		isLastingReturn := o.Flapping && !e.told[t.UID] && time.Since(e.critical) >= flapWindow
		switch {
		case e.critical.IsZero():
			return false
		case last.Severity != model.SeverityCritical, isNewOccurrence, isLastingReturn:
			rest = 0
		case e.eased.IsZero() || time.Since(e.eased) > age:
			rest = repeatEvery
		}
	} else if !e.critical.IsZero() { // an all-clear must not stand during an outage
		rest = 0
	}
	after := *cmp.Or(r.Problems[key].Settings.AlertAfter, &t.After)
	if r.Problems[key].Code == string(model.ExpiryPostponed) {
		after = max(after, r.postponement+10*passEvery) // one short stall is not worth a message
	}
	rested := age >= rest
	return time.Since(began) >= after && rested && r.waiting[t] < maxWaiting &&
		!hasSilence(r.view, "target/"+t.Name, r.now)
}

func (r *round) isMuted(key string) bool {
	f := base.ValueOrZero(r.Problems[key])
	isTurnedOff := f.Settings.Alerts != nil && !*f.Settings.Alerts
	isOwnerSilenced := f.Owner != "" && isSilenced(r.view, subjectNamed(r.view, f.Owner), r.now)
	return isTurnedOff || isOwnerSilenced || isSilenced(r.view, subjectNamed(r.view, explain.SubjectOf(key)), r.now)
}

// updateRecord closes a record whose problem is over, and deletes it when it can no longer show a flap.
func (r *round) updateRecord(key string) {
	o := new(*r.records[key])
	if o.Closed {
		if r.wellFor(key) >= flapWindow && r.episodes[key] == nil {
			r.deleteRecord(key)
			delete(r.unwellAt, key)
		}
		return
	}
	o.Covers = r.effects[key]
	r.noteRecovery(key, o)
	if r.isOver(key, o) {
		m := r.allClear(key, o)
		for _, t := range r.targets {
			if o.awaitsAllClear(t) {
				r.queueMessage(t, limitToTold(m, o.Told[t.UID]))
			}
		}
		r.backdateEffects(key)
		o.Closed = true
		o.Summary = m.Summary
		r.unwellAt[key] = time.Now()
		r.endEpisode(key)
	}
	r.putRecord(key, o)
}

// noteRecovery records whether a service is well, until its removal begins.
func (r *round) noteRecovery(key string, o *record) {
	id, isService := strings.CutPrefix(key, "service/")
	service := r.view.Service(model.ServiceID(id))
	if !isService || service == nil || service.Gone() || service.Status == model.ServiceRemoving {
		return
	}
	if r.Problems[key] != nil {
		o.Recovered = false
	} else if verdict, _ := explain.VerdictOf(r.Findings, key); verdict.Severity != model.SeverityBusy {
		o.Recovered = true
	}
}

func (r *round) isOver(key string, o *record) bool {
	settle := model.DefaultAlertAfter
	for _, t := range r.targets {
		settle = min(settle, max(t.After, passEvery))
	}
	if o.Flapping {
		settle = flapWindow
	}
	return r.hasEnded(key) && r.wellFor(key) >= settle
}

// backdateEffects counts the time by which critical problems have outlasted their cause, so that their own alerts
// follow its all-clear at once.
func (r *round) backdateEffects(cause string) {
	for _, effect := range r.records[cause].Covers {
		if e := r.episodes[effect]; e != nil && !e.critical.IsZero() {
			e.began = e.began.Add(-min(r.wellFor(cause), recoverFor))
		}
	}
}
