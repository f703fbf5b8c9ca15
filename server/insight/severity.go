package insight

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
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
	return new(explain.ChangeSeverity(event.Change))
}

// InstanceVerdict returns the state of an instance in one word.
func (r *Area) InstanceVerdict(ctx context.Context, instance *model.Instance) model.Verdict {
	return r.quickExplainer(ctx).InstanceVerdict(instance)
}

// ServiceVerdict returns the state of a service in one word.
func (r *Area) ServiceVerdict(ctx context.Context, service *model.Service) model.Verdict {
	return r.quickExplainer(ctx).ServiceVerdict(service)
}

// InstanceReason says why an instance has its severity.
func (r *Area) InstanceReason(ctx context.Context, instance *model.Instance) string {
	return r.quickExplainer(ctx).InstanceRating(instance).Reason
}

// ServiceReason says why a service has its severity.
func (r *Area) ServiceReason(ctx context.Context, service *model.Service) string {
	return r.quickExplainer(ctx).ServiceRating(service).Reason
}

// ProjectVerdict returns the state of a project in one word, and the main reason.
func (r *Area) ProjectVerdict(ctx context.Context, project *model.Project) (verdict model.Verdict, reason string) {
	return r.judgeProject(r.quickExplainer(ctx), project)
}

func (r *Area) judgeProject(
	explainer explain.Explainer, project *model.Project,
) (verdict model.Verdict, reason string) {
	problems := r.problems.Recent()
	if problems == nil { // in a past state, or before the first pass
		problems = map[string]*explain.Finding{}
		for _, stored := range state.ProblemsOf(explainer.View, state.Projects.ID(project.Name)) {
			problems[stored.Key] = explainer.Recall(stored)
		}
	}
	return explainer.ProjectVerdict(project, projects.AppsOf(explainer.View, project.Name), problems)
}

// WatchedSeverity judges an app, a project, a domain or a condition of the present state for a subscriber.
func (r *Area) WatchedSeverity(explainer explain.Explainer, object *model.Change) model.Severity {
	switch {
	case object.Kind == model.KindCluster:
		return explain.ClusterConditionSeverity(explainer.View, object)
	case object.Kind == model.KindHost:
		return r.hosts.ChangedHost(object).Severity
	case object.Kind == model.KindProject && state.HasProblem(explainer.View, object.ObjectID):
		verdict, _ := r.judgeProject(explainer, state.Projects.Changed(object))
		return verdict.Severity
	case object.Kind == model.KindApp:
		if severity := explainer.AppVerdict(object.App).Severity; severity.IsProblem() {
			return severity
		}
	}
	return explain.ChangeSeverity(object)
}
