package inspect

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/external"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/traffic"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// observation has the symptoms of one moment.
type observation struct {
	all     []state.Symptom
	byOwner map[model.OwnerID][]state.Symptom

	hasIngressReports bool
}

// observeSymptoms collects the symptoms of all areas. A key for some nodes sees no symptoms, and the past has only the
// stored conditions.
func (r *Area) observeSymptoms(v View) *observation {
	if !v.Scope.SeesOwners() {
		return &observation{}
	}
	whole := v.Unrestricted()
	observed := &observation{}
	if r.past == nil {
		observed.hasIngressReports = r.hosts.HasAllReports(whole) // first, because a report may arrive meanwhile
		observed.all = slices.Concat(
			r.catalog.FileSymptoms(whole),
			r.hosts.SettingSymptoms(whole),
			r.hosts.Symptoms(whole),
			external.Symptoms(whole),
			catalog.CheckSecretSymptoms(whole),
			traffic.ForwardingSymptoms(whole),
			fleet.UnconfinedNotices(whole),
			base.DrillSymptoms(whole),
			r.StepSymptoms(),
		)
	}
	observed.all = r.judge.Symptoms(whole, observed.all)
	return observed.visibleIn(v)
}

// visibleIn returns the symptoms that are in a view's scope.
func (o *observation) visibleIn(v View) *observation {
	visible := &observation{byOwner: map[model.OwnerID][]state.Symptom{}, hasIngressReports: o.hasIngressReports}
	for _, symptom := range o.all {
		isOfVisibleProject := symptom.Kind == model.KindProject && v.Scope.SeesProject(symptom.Name)
		if v.Scope.All() || v.Owner(symptom.App) != nil || isOfVisibleProject {
			visible.all = append(visible.all, symptom)
			visible.byOwner[symptom.App] = append(visible.byOwner[symptom.App], symptom)
		}
	}
	return visible
}

// clusterExplainer returns an explainer of the whole cluster. With poll, it collects the symptoms first.
func (r *Area) clusterExplainer(poll bool) explain.Explainer {
	if poll {
		r.symptoms.Store(r.observeSymptoms(r.View()))
	}
	return r.QuickExplainer(context.Background())
}

// findings returns the problems for the caller of an explainer. Those of the past and of a scope are judged anew, so
// that their texts name nothing else. With acceptsStale, they may be a few seconds old.
func (r *Area) findings(
	ctx context.Context, explainer explain.Explainer, acceptsStale bool,
) map[string]*explain.Finding {
	switch {
	case r.past == nil && explainer.View.Scope.All() && acceptsStale:
		return r.problems.Recent()
	case r.past == nil && explainer.View.Scope.All():
		return r.problems.Current(ctx)
	}
	found := explainer.JudgeAll()
	maps.DeleteFunc(found, func(_ string, finding *explain.Finding) bool { // as in the stream
		isCondition := finding.Kind == model.KindCluster
		return isCondition && !state.SeesCondition(explainer.View.Scope, model.ConditionName(finding.Code))
	})
	for _, problem := range state.Problems.From(explainer.View, "") {
		if found[problem.Key] == nil && problem.Kind == model.KindHost && !explain.IsCondition(problem.Code) {
			found[problem.Key] = explainer.Recall(problem)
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
	for _, problem := range state.Problems.From(r.ViewFor(ctx), "") {
		all = append(all, &problem.Problem)
	}
	return all
}

// RecentProblems returns the findings of the last pass, or nil if there was none. Callers must not change them.
func (r *Area) RecentProblems() map[string]*explain.Finding { return r.problems.Recent() }

// ProblemsForAlerts returns the recent problems of the whole cluster, without the notices.
func (r *Area) ProblemsForAlerts(ctx context.Context) explain.Findings {
	found := r.problems.Recent()
	if found == nil {
		found = r.problems.Current(ctx)
	}
	found = maps.Clone(found)
	maps.DeleteFunc(found, func(_ string, finding *explain.Finding) bool { return finding.Notice })
	return r.clusterExplainer(false).Findings(found)
}
