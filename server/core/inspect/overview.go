package inspect

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	overviewPart = 500 // summaries or changes in one event
	// Without a change, the problems are read again after surveyEvery, and the summaries made again after
	// summariesLast.
	surveyEvery   = time.Second
	summariesLast = 15 * time.Second
	// After a survey, the next one waits for surveyRest times as long as it took, within these limits.
	surveyRest                = 9
	shortestRest, longestRest = 25 * time.Millisecond, 400 * time.Millisecond
)

// sharedSurvey is the result of judging all objects of a view.
type sharedSurvey struct {
	Summaries []*model.Summary
	byKey     func() map[summaryKey]*model.Summary
	view      View // from which the summaries were made
	Why       *model.Why
	summedAt  time.Time
	cursor    model.Cursor
	at        time.Time // with its monotonic part
	rest      time.Duration
}

// surveys has the newest survey of the whole cluster, which all callers without a scope share.
type surveys struct {
	mu     sync.Mutex
	newest *sharedSurvey
}

// recentSurvey judges the objects that the caller may see. With acceptsStale, it may return a survey that lacks the
// changes of its rest.
func (r *Area) recentSurvey(ctx context.Context, acceptsStale bool) *sharedSurvey {
	if !state.ScopeOf(ctx).All() {
		return r.newSurvey(ctx, nil)
	}
	r.surveys.mu.Lock()
	defer r.surveys.mu.Unlock()
	var unchanged *sharedSurvey
	if survey := r.surveys.newest; survey != nil {
		age := time.Since(survey.at)
		current := survey.cursor.Position == r.View().Head()
		isFresh := current && age < surveyEvery/2
		isReusable := isFresh || age < survey.rest
		if acceptsStale && isReusable {
			return survey
		}
		if acceptsStale && current && time.Since(survey.summedAt) < summariesLast {
			unchanged = survey
		}
	}
	r.surveys.newest = r.newSurvey(context.WithoutCancel(ctx), unchanged)
	return r.surveys.newest
}

// newSurvey keeps the summaries of a survey of the same state, if there is one.
func (r *Area) newSurvey(ctx context.Context, unchanged *sharedSurvey) *sharedSurvey {
	began, explainer := time.Now(), r.Explainer(ctx, false)
	survey := new(base.ValueOrZero(unchanged))
	if unchanged == nil {
		survey.Summaries, survey.summedAt = explainer.Summaries(r.Opts.Scheduler.Total), began
		summaries := survey.Summaries
		survey.byKey = sync.OnceValue(func() map[summaryKey]*model.Summary { return indexSummaries(summaries) })
		survey.view = explainer.View
		survey.cursor = model.Cursor{Epoch: explainer.View.Meta().Epoch, Position: explainer.View.Head()}
	}
	survey.Why = explainer.Cluster(r.findings(ctx, explainer, unchanged != nil), survey.Summaries)
	survey.at = time.Now()
	survey.rest = min(max(surveyRest*survey.at.Sub(began), shortestRest), longestRest)
	return survey
}

type summaryKey struct {
	kind model.ChangeKind
	id   string
}

// overviewer sends the overview to one subscriber.
type overviewer struct {
	r        *Area
	selector model.Map
	yield    func(*model.Overview) error
	sent     map[summaryKey]*model.Summary
	why      *model.Why
	cursor   model.Cursor
}

// Overview calls yield with the summaries of all objects, and then with the changed ones, until ctx ends or yield
// fails. It also passes every change after a cursor, or from now on. For a past state it returns after the first list.
func (r *Area) Overview(ctx context.Context, after *model.Cursor, yield func(*model.Overview) error) error {
	return r.SelectedOverview(ctx, nil, after, yield)
}

// SelectedOverview is Overview with only the summaries and changes of the objects that have all labels of a selector.
func (r *Area) SelectedOverview(
	ctx context.Context, selector model.Map, after *model.Cursor, yield func(*model.Overview) error,
) error {
	sender := &overviewer{r: r, selector: selector, yield: yield}
	survey := r.recentSurvey(ctx, false)
	first := &model.Overview{Reset: true}
	if sender.cursor = survey.cursor; after != nil && r.past == nil {
		switch _, err := r.Hub.Check(ctx, *after); {
		case err == nil:
			sender.cursor = *after
		case model.CodeOf(err) == model.Compacted:
			first.Gap = true
		default:
			return err
		}
	}
	if err := sender.send(ctx, survey, first); err != nil || r.past != nil {
		return err
	}
	for {
		if !delay.Sleep(ctx, time.Until(survey.at.Add(survey.rest))) {
			return nil
		}
		if changed := r.Hub.Changed(); r.Hub.Head() == sender.cursor.Position {
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
			case <-time.After(surveyEvery):
			}
		}
		survey = r.recentSurvey(ctx, true)
		if err := sender.send(ctx, survey, &model.Overview{}); err != nil {
			return err
		}
	}
}

// send yields what differs in a survey, and the changes up to it. It yields nothing when there is neither.
func (o *overviewer) send(ctx context.Context, survey *sharedSurvey, event *model.Overview) error {
	updated, removed := o.compare(survey)
	for len(updated)+len(removed) > overviewPart {
		event.Updated, updated = cut(updated, overviewPart)
		event.Removed, removed = cut(removed, overviewPart-len(event.Updated))
		if err := o.emit(event); err != nil {
			return err
		}
		event = &model.Overview{}
	}
	event.Updated, event.Removed = updated, removed
	if !reflect.DeepEqual(o.why, survey.Why) {
		o.why, event.Why = survey.Why, survey.Why
	}
	for {
		more, err := o.changes(ctx, survey, event)
		if err != nil {
			return err
		}
		event.Cursor = new(o.cursor)
		hasRows := len(event.Updated)+len(event.Removed)+len(event.Changes) > 0
		if hasRows || event.Why != nil || event.Gap || event.AccessChanged {
			if err := o.emit(event); err != nil {
				return err
			}
		}
		if event = (&model.Overview{}); !more {
			return nil
		}
	}
}

func cut[T any](list []T, length int) (head, rest []T) {
	length = min(length, len(list))
	return list[:length], list[length:]
}

func (o *overviewer) emit(event *model.Overview) error {
	event.At = state.Stamp(o.r.Opts.Now())
	return o.yield(event)
}

// compare returns the summaries that have changed since they were sent, and the ones whose objects are gone.
func (o *overviewer) compare(survey *sharedSurvey) (updated, removed []*model.Summary) {
	summaries := survey.selectSummaries(o.selector)
	next := make(map[summaryKey]*model.Summary, len(summaries))
	kept := 0
	for _, now := range summaries {
		key := summaryKey{now.Kind, now.ID}
		before := o.sent[key]
		if before != nil {
			kept++
		}
		if next[key] = now; before == nil || *before != *now {
			updated = append(updated, now)
		}
	}
	if kept < len(o.sent) {
		for key, before := range o.sent {
			if next[key] == nil {
				removed = append(removed, before)
			}
		}
	}
	o.sent = next
	return updated, removed
}

// changes adds the next changes up to a survey to an event, and reports whether more follow.
func (o *overviewer) changes(ctx context.Context, survey *sharedSurvey, event *model.Overview) (more bool, err error) {
	behind := survey.cursor.Revision - o.cursor.Revision
	if survey.cursor.Epoch == o.cursor.Epoch && behind <= 0 {
		return false, nil
	}
	var changes []*model.Change
	if survey.cursor.Epoch == o.cursor.Epoch {
		changes, _, err = o.r.Hub.After(ctx, o.cursor.Revision, int(min(behind, overviewPart)))
	}
	if survey.cursor.Epoch != o.cursor.Epoch || model.CodeOf(err) == model.Compacted {
		o.cursor, event.Gap = survey.cursor, true
		return false, nil
	}
	if err != nil || len(changes) == 0 { // none: they are about to be published
		return false, err
	}
	o.cursor = changes[len(changes)-1].Cursor()
	scope, v := state.ScopeOf(ctx), o.r.View()
	event.AccessChanged = model.PrincipalOf(ctx).Role == model.Admin &&
		slices.ContainsFunc(changes, (*model.Change).Internal)
	for _, change := range changes {
		if selectsChange(v, o.selector, change) && scope.SeesChange(v, change) && !o.r.isHidden(v, change) {
			event.Changes = append(event.Changes, change)
		}
	}
	return o.cursor.Revision < survey.cursor.Revision, nil
}
