package insight

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/alerts"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/external"
	"github.com/muster-cloud/muster/registry/internal/following"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/undo"
	"github.com/muster-cloud/muster/registry/internal/verdicts"
	"github.com/muster-cloud/muster/registry/internal/versions"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// observation has the symptoms of one moment.
type observation struct {
	all   []state.Symptom
	byApp map[model.AppID][]state.Symptom

	hasIngressReports bool
}

// observeSymptoms asks all areas. A key for some nodes sees no symptoms, and the past has only the stored conditions.
func (r *Area) observeSymptoms(v View) *observation {
	if !v.Scope.SeesApps() {
		return &observation{}
	}
	seen := v
	v.Scope = state.Scope{}
	o := &observation{}
	o.all = volumes.BackupSymptoms(v, r.Opts.Now(), r.past != nil || backups.HasKey(r.backups))
	if r.past == nil {
		o.hasIngressReports = hosts.HasAllReports(r.hosts, v) // first, because a report may arrive meanwhile
		o.all = slices.Concat(o.all,
			r.catalog.FileSymptoms(v),
			hosts.SettingSymptoms(r.hosts, v),
			alerts.Symptoms(r.alerts, v),
			hosts.Symptoms(r.hosts, v),
			backups.Symptoms(r.backups),
			backups.UnprotectedData(r.backups, v),
			r.disaster.Symptoms(),
			following.Symptoms(v),
			undo.Symptoms(v),
			verdicts.Symptoms(v),
			volumes.KeptSymptoms(r.volumes, v),
			versions.InPlaceNotices(v),
			external.Symptoms(v),
			catalog.CheckSecretSymptoms(v),
			core.DrillSymptoms(v),
			core.StepSymptoms(r.Core),
		)
	}
	return o.within(seen)
}

// within returns the symptoms that are in a view's scope.
func (o *observation) within(v View) *observation {
	seen := &observation{byApp: map[model.AppID][]state.Symptom{}, hasIngressReports: o.hasIngressReports}
	for _, s := range o.all {
		if v.Scope.All() || v.App(s.App) != nil || s.Kind == model.KindProject && v.Scope.SeesProject(s.Name) {
			seen.all = append(seen.all, s)
			seen.byApp[s.App] = append(seen.byApp[s.App], s)
		}
	}
	return seen
}

// judge returns an explainer of the whole cluster. Unless it is to poll, it has the symptoms of the last poll.
func (r *Area) judge(poll bool) explain.Explainer {
	if poll {
		r.symptoms.Store(r.observeSymptoms(r.View()))
	}
	return r.quickExplainer(context.Background())
}

// findings returns the problems for the caller of an explainer. Those of the past and of a scope are judged anew, so
// that their texts name nothing else. With patient, they may be a few seconds old.
func (r *Area) findings(ctx context.Context, e explain.Explainer, patient bool) map[string]*explain.Finding {
	switch {
	case r.past == nil && e.View.Scope.All() && patient:
		return r.problems.Recent()
	case r.past == nil && e.View.Scope.All():
		return r.problems.Current(ctx)
	}
	found := e.JudgeAll()
	maps.DeleteFunc(found, func(_ string, f *explain.Finding) bool { // as in the stream
		return f.Kind == model.KindCluster && !state.SeesCondition(e.View.Scope, model.ConditionName(f.Code))
	})
	for _, p := range state.Problems.From(e.View, "") {
		if found[p.Key] == nil && p.Kind == model.KindHost && !explain.IsCondition(p.Code) {
			found[p.Key] = e.Recall(p)
		}
	}
	return found
}

// Problems returns the problems and notices that the caller may see, worst first. The first ones, up to explained, have
// their texts.
func (r *Area) Problems(ctx context.Context, explained int) []*model.Problem {
	if r.past == nil {
		return r.problems.List(ctx, explained)
	}
	all := []*model.Problem{}
	for _, p := range state.Problems.From(r.ViewFor(ctx), "") {
		all = append(all, &p.Problem)
	}
	return all
}

func (r *Area) sendAlerts(ctx context.Context) error {
	return r.alerts.Run(ctx, func() explain.Findings {
		found := r.problems.Recent()
		if found == nil {
			found = r.problems.Current(ctx)
		}
		found = maps.Clone(found)
		maps.DeleteFunc(found, func(_ string, f *explain.Finding) bool { return f.Notice })
		return r.judge(false).Findings(found)
	})
}
