package problems

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// The times for which a state must last before the change log gets it.
const (
	beginAfter         = time.Second
	beginExpectedAfter = 20 * time.Second // for a usual part of a rollout or a drain
	endAfter           = 3 * time.Second  // also for a lower severity
	// endFlappingAfter applies to a problem that has returned, or become critical again, within flapWindow.
	endFlappingAfter = 30 * time.Second
	flapWindow       = 10 * time.Minute
)

// episode is the course of the problems with one key. It measures with the monotonic clock.
type episode struct {
	id    string // empty after its end
	since time.Time
	open  *state.Problem // as the change log has it; nil before its beginning and after its end

	firstSeen time.Time
	lastSeen  time.Time
	confirmed time.Time // when it last had the status of open
	improved  time.Time // when it last ended or got a lower severity
	flapping  bool
	inherited bool // from an earlier leader, and not observed since
}

func newProblemID() string { return state.Problems.ID(strings.ToLower(rand.Text()[:16])) }

// observe returns the findings of all units that count, and those of inherited problems whose end is not certain.
func (r *Area) observe(e explain.Explainer) (all []*explain.Finding) {
	tolerated, seen := map[string]time.Time{}, map[string]bool{}
	recurring := map[string]*explain.Finding{} // by the id of the problem
	for _, found := range r.units {
		for _, f := range found {
			o := cmp.Or(r.episodes[f.Key], &episode{})
			first := cmp.Or(r.tolerated[f.Key], time.Now())
			if f.Tolerated {
				tolerated[f.Key] = first
				if o.open == nil && time.Since(first) < beginExpectedAfter {
					continue
				}
			}
			if o.id == "" {
				o.id = newProblemID()
				o.since = state.Stamp(r.now().Add(-time.Since(first)))
				o.firstSeen = first
			}
			o.lastSeen = time.Now()
			o.inherited = o.inherited && time.Since(r.began) < pollEvery // before, it may come from an outdated row
			seen[f.Key] = true
			r.episodes[f.Key] = o
			all = append(all, f)
			if f.Recurs {
				recurring[o.id] = f
			}
		}
	}
	r.tolerated, r.recalled = tolerated, nil
	for key, o := range r.episodes {
		if seen[key] || o.open == nil {
			continue
		}
		cause := recurring[base.ValueOrZero(o.open.CauseID)]
		if cause != nil && o.open.Code == model.HostNotServed {
			all = append(all, e.RecallEffect(o.open, cause))
		} else if o.inherited && r.awaitsObservation(e, o.open) {
			all = append(all, e.Recall(o.open, notCheckedAgain))
			r.recalled = append(r.recalled, o.open)
		}
	}
	return all
}

// advanceEpisodes returns the changes that are due, causes first. It needs r.mu.
func (r *Area) advanceEpisodes() (changes []*model.Change) {
	due := map[string]*explain.Finding{}
	var marks, ends []*model.Change
	for key, o := range r.episodes {
		switch f := r.current[key]; {
		case f != nil:
			o.lastSeen = time.Now()
			if o.open != nil && o.open.NodeUID != f.Node {
				changes = append(changes, o.endOnPreviousNode(r.now()))
				due[key] = f
			} else if o.isDue(f) {
				due[key] = f
			} else if o.needsMark(f) {
				o.open = new(*o.open)
				o.open.BeyondRecords, o.open.Severities = true, f.Severities
				marks = append(marks, o.open.Change(o.open.Status(), r.now()))
			}
		case time.Since(o.lastSeen) < o.damping():
		case o.open != nil && r.polledAt.Sub(o.lastSeen) < o.damping():
			r.nextPoll = time.Time{} // only a poll can confirm its end
		case o.open != nil:
			ends = append(ends, o.end(r.now()))
		case time.Since(o.improved) >= flapWindow:
			delete(r.episodes, key)
		default:
			o.id = ""
		}
	}
	var declare func(key string)
	declare = func(key string) {
		if f := due[key]; f != nil {
			delete(due, key)
			declare(f.Cause)
			changes = append(changes, r.declareFinding(f))
		}
	}
	for _, f := range explain.Ranked(due) {
		declare(f.Key)
	}
	slices.SortFunc(ends, func(a, b *model.Change) int { return strings.Compare(a.Reason, b.Reason) })
	return slices.Concat(changes, marks, ends, r.advanceConditions())
}

func (o *episode) damping() time.Duration {
	if o.flapping {
		return endFlappingAfter
	}
	return endAfter
}

// isDue reports whether the change log is to get the status of a finding now.
func (o *episode) isDue(f *explain.Finding) bool {
	switch {
	case o.open == nil && f.Expected:
		return time.Since(o.firstSeen) >= beginExpectedAfter
	case o.open == nil:
		return time.Since(o.firstSeen) >= beginAfter
	case o.open.Severity == f.Severity && o.open.Notice == f.Notice:
		o.confirmed = time.Now()
		return false
	}
	return o.worsens(f) || time.Since(o.confirmed) >= o.damping()
}

// needsMark reports whether subscribers would otherwise miss a new severity of an instance or a service.
func (o *episode) needsMark(f *explain.Finding) bool {
	if o.open == nil || !o.open.BeyondRecords {
		return o.open != nil && f.BeyondRecords
	}
	return !o.open.Notice && o.open.Severities != f.Severities
}

func (o *episode) worsens(f *explain.Finding) bool {
	return o.open == nil || !f.Notice && (o.open.Notice || f.Severity == model.SeverityCritical)
}

func (r *Area) declareFinding(f *explain.Finding) *model.Change {
	o, from := r.episodes[f.Key], ""
	if o.open != nil {
		from = o.open.Status()
	}
	if o.worsens(f) {
		o.flapping = time.Since(o.improved) < flapWindow
	} else {
		o.improved = time.Now()
	}
	o.confirmed = time.Now()
	o.open = r.identify(f)
	addTexts(o.open, f)
	return o.open.Change(from, r.now())
}

func (o *episode) end(now time.Time) *model.Change {
	ended := *o.open
	ended.EndedAt = &now
	change := ended.Change(o.open.Status(), now)
	*o = episode{improved: time.Now()}
	return change
}

// endOnPreviousNode ends the problem of a subject that has moved, so that a new one begins on the new node. Filters and
// keys select a problem by its node. If that could change, they would miss the problem's beginning or its end.
func (o *episode) endOnPreviousNode(now time.Time) *model.Change {
	ended := *o.open
	ended.EndedAt = &now
	change := ended.Change(o.open.Status(), now)
	o.id, o.open = newProblemID(), nil
	return change
}

// identify returns the problem of a finding without its texts.
func (r *Area) identify(f *explain.Finding) *state.Problem {
	o := r.episodes[f.Key]
	p := &state.Problem{Key: f.Key, NodeUID: f.Node, InstanceID: f.Instance, Severities: f.Severities}
	wasBeyondRecords := o.open != nil && o.open.BeyondRecords
	p.BeyondRecords = f.BeyondRecords || wasBeyondRecords
	p.Problem = model.Problem{
		ID:        o.id,
		Code:      f.Code,
		Kind:      f.Kind,
		SubjectID: f.SubjectID,
		Subject:   f.Name,
		Project:   f.Project,
		Severity:  f.Severity,
		Notice:    f.Notice,
		Since:     o.since,
	}
	if cause := r.episodes[f.Cause]; cause != nil && cause.open != nil {
		p.CauseID = new(cause.id)
	}
	return p
}

// addTexts leaves out the output that a reason quotes on further lines, which stays out of the change log.
func addTexts(p *state.Problem, f *explain.Finding) {
	why := f.Explain()
	p.Summary = model.Printable(cmp.Or(f.Summary, why.Summary), model.MaxReasonBytes)
	p.Remedies = why.Remedies
	p.Because = []string{}
	for _, text := range why.Because[:min(len(why.Because), base.MaxNamedObjects)] {
		if line, _, quotes := strings.Cut(text, "\n"); quotes {
			p.Because = append(p.Because, line+" …")
		} else if text != p.Summary {
			p.Because = append(p.Because, text)
		}
	}
	p.Outputs = nil
	for _, text := range append([]string{p.Summary}, p.Because...) {
		if output := redact.Quoted(text, why.Outputs...); output != "" {
			p.Outputs = append(p.Outputs, output)
		}
	}
}
