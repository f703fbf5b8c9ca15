package inspect

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
)

// EventSeverity returns how well the object of an event of WatchHealth is, or nil if the event has no object. The
// subscription has already judged nodes, instances, services and all objects of the present state. A condition of the
// cluster is as severe as its present problems.
func (r *Area) EventSeverity(ctx context.Context, event *model.Event) *model.Severity {
	if event.Kind == "" {
		return nil
	}
	if event.Derived() {
		return &event.DerivedSeverity
	}
	if problem := event.Problem(); problem != nil {
		return new(explain.SubjectSeverity(r.ViewFor(ctx), problem))
	}
	if event.PresentSeverity != "" {
		return &event.PresentSeverity
	}
	if event.Kind == model.KindCluster {
		return new(explain.ClusterConditionSeverity(r.ViewFor(ctx), event.Change))
	}
	return new(explain.ChangeSeverity(r.View(), event.Change))
}

// InstanceVerdict returns the state of an instance in one word.
func (r *Area) InstanceVerdict(ctx context.Context, instance *model.Instance) model.Verdict {
	return r.QuickExplainer(ctx).InstanceVerdict(instance)
}

// ServiceVerdict returns the state of a service in one word.
func (r *Area) ServiceVerdict(ctx context.Context, service *model.Service) model.Verdict {
	return r.QuickExplainer(ctx).ServiceVerdict(service)
}

// InstanceReason says why an instance has its severity.
func (r *Area) InstanceReason(ctx context.Context, instance *model.Instance) string {
	return r.QuickExplainer(ctx).InstanceRating(instance).Reason
}

// ServiceReason says why a service has its severity.
func (r *Area) ServiceReason(ctx context.Context, service *model.Service) string {
	return r.QuickExplainer(ctx).ServiceRating(service).Reason
}

// WatchedRating rates an owner, a project, a domain or a condition of the present state for a subscriber. The reason is
// empty unless the Judge has one.
func (r *Area) WatchedRating(explainer explain.Explainer, object *model.Change) explain.Rating {
	switch object.Kind {
	case model.KindCluster:
		return explain.Rating{Severity: explain.ClusterConditionSeverity(explainer.View, object)}
	case model.KindHost:
		return explain.Rating{Severity: r.hosts.ChangedHost(object).Severity}
	}
	if rating := r.judge.Rate(explainer, object); rating.Severity != "" {
		return rating
	}
	return explain.Rating{Severity: explain.ChangeSeverity(explainer.View, object)}
}
