package insight

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// EventSeverity returns how well the object of an event of WatchHealth is, or nil if the event has no object. A change
// of an object is judged by itself, so that it reads the same when it is delivered late.
func EventSeverity(ctx context.Context, r *Area, e *model.Event) *model.Severity {
	if e.Kind == "" {
		return nil
	}
	if e.Derived() {
		return &e.DerivedSeverity
	}
	if p := e.Problem(); p != nil {
		return new(explain.SubjectSeverity(r.ViewFor(ctx), p))
	}
	if e.PresentSeverity != "" {
		return &e.PresentSeverity
	}
	if e.Type == model.EventPresent {
		return new(explain.PresentSeverity(r.quickExplainer(ctx), e.Change))
	}
	return new(explain.ChangeSeverity(e.Change))
}

// InstanceVerdict returns the state of an instance in one word.
func (r *Area) InstanceVerdict(ctx context.Context, i *model.Instance) model.Verdict {
	return r.quickExplainer(ctx).InstanceVerdict(i)
}

// ServiceVerdict returns the state of a service in one word.
func (r *Area) ServiceVerdict(ctx context.Context, s *model.Service) model.Verdict {
	return r.quickExplainer(ctx).ServiceVerdict(s)
}

// ProjectVerdict returns the state of a project in one word, and the main reason.
func (r *Area) ProjectVerdict(ctx context.Context, p *model.Project) (v model.Verdict, reason string) {
	return r.judgeProject(r.quickExplainer(ctx), p)
}

func (r *Area) judgeProject(e explain.Explainer, p *model.Project) (v model.Verdict, reason string) {
	problems := r.problems.Recent()
	if problems == nil { // in a past state, or before the first pass
		problems = map[string]*explain.Finding{}
		for _, stored := range state.ProblemsOf(e.View, state.Projects.ID(p.Name)) {
			problems[stored.Key] = e.Recall(stored)
		}
	}
	return e.ProjectVerdict(p, projects.AppsOf(e.View, p.Name), problems)
}

// watchedSeverity judges an object of the present state for a watcher of all health. Time and symptoms count only
// while the object has a stored problem, because the end of that is a change, from which the next event is derived.
func (r *Area) watchedSeverity(e explain.Explainer, c *model.Change) model.Severity {
	if c.Kind == model.KindHost {
		return r.hosts.ChangedHost(c).Severity
	}
	if c.Kind == model.KindProject && state.HasProblem(e.View, c.ObjectID) {
		verdict, _ := r.judgeProject(e, state.Projects.Changed(c))
		return verdict.Severity
	}
	instance := explain.InstanceOf(e.View, c)
	switch {
	case instance == nil:
		return explain.PresentSeverity(e, c)
	case !state.HasProblem(e.View, c.ObjectID):
		return explain.SeverityOn(e.View, c, e.View.NodeByUID(instance.NodeUID))
	case c.Service != nil:
		return e.ServiceVerdict(c.Service).Severity
	}
	return e.InstanceVerdict(instance).Severity
}
