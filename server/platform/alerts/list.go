package alerts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/server/health/explain"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// List returns the targets, the open alerts and the silences. A key with a scope sees none.
func (r *Area) List(ctx context.Context) *model.Alerting {
	v := r.core.ViewFor(ctx)
	out := &model.Alerting{Targets: []*model.AlertTarget{}, Alerts: []*model.Alert{}, Silences: []*model.AlertSilence{}}
	for _, t := range allTargets(v) {
		out.Targets = append(out.Targets, r.describeTarget(v, t))
	}
	isHidden := func(a *model.Alert) bool { return !v.Scope.SeesSubject(v, a.Subject) }
	open := slices.DeleteFunc(slices.Clone(base.ValueOrZero(r.open.Load())), isHidden)
	if len(allTargets(r.core.View())) > 0 {
		out.AlertCount = len(open)
		out.Alerts = append(out.Alerts, open[:min(len(open), model.MaxPage)]...)
	}
	for _, s := range silences.From(v, "") {
		if r.now().Before(s.Until) {
			out.Silences = append(out.Silences, s)
		}
	}
	return out
}

func (r *Area) describeTarget(v View, t *target) *model.AlertTarget {
	r.mu.Lock()
	defer r.mu.Unlock()
	var deliveredAt *time.Time
	for _, l := range r.links[t.UID] {
		if base.ValueOrZero(l.deliveredAt).After(base.ValueOrZero(deliveredAt)) {
			deliveredAt = l.deliveredAt
		}
	}
	return &model.AlertTarget{
		Name:           t.Name,
		Service:        t.Service,
		After:          t.After,
		HeartbeatEvery: t.HeartbeatEvery,
		Project:        t.Project,
		Labels:         base.OrEmpty(t.Labels),
		Waiting:        base.Count(storedKeys(v, t)),
		DeliveredAt:    deliveredAt,
		Problem:        describeProblems(r.links[t.UID]),
	}
}

// listOpen returns the sent and the pending alerts, oldest first. Only the first page is explained.
func (r *round) listOpen() (open []*model.Alert) {
	for key, o := range r.records {
		if o.isOpen() {
			open = append(open, r.describeAlert(key, o))
		}
	}
	for key, e := range r.episodes {
		if !r.records[key].isOpen() && r.Problems[key] != nil {
			open = append(open, r.describeAlert(key, &record{ID: e.id, Since: r.now.Add(-time.Since(e.began))}))
		}
	}
	slices.SortFunc(open, func(a, b *model.Alert) int {
		return cmp.Or(cmp.Compare(a.Since.Unix(), b.Since.Unix()), cmp.Compare(a.Subject, b.Subject))
	})
	for _, a := range open[:min(len(open), model.MaxPage)] {
		if f := r.Problems[a.Subject]; f != nil {
			a.Severity = f.Severity
			a.Summary = summaryOf(f, f.Explain())
		} else if !a.Over && len(r.effects[a.Subject]) > 0 {
			a.Summary = "the problem is resolved, and the all-clear waits for " +
				base.JoinFirst(r.affected(a.Subject), ", ")
		}
	}
	for _, a := range open {
		a.Subject = explain.SubjectOf(a.Subject)
	}
	return open
}

func (r *round) describeAlert(key string, o *record) *model.Alert {
	a := &model.Alert{
		ID:       o.ID,
		Subject:  key,
		Severity: o.Severity,
		Summary:  o.Summary,
		Since:    state.Stamp(o.Since),
		Targets:  []string{},
		Silenced: r.isMuted(key),
		Over:     r.hasEnded(key),
	}
	for _, t := range r.targets {
		if o.awaitsAllClear(t) {
			a.Targets = append(a.Targets, t.Name)
		}
	}
	return a
}
