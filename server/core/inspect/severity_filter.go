package inspect

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Nodes returns a page of the nodes, as package fleet does, and also filters by severity.
func (r *Area) Nodes(scope state.Scope, filter *model.NodeFilter, page model.PageInput) (*model.NodeConnection, error) {
	if filter != nil && len(filter.Severity) > 0 {
		filter = new(*filter)
		filter.HasSeverity = HasSeverity(filter.Severity, state.NodeVerdict)
	}
	return r.fleet.Nodes(scope, filter, page)
}

// Instances returns a page of the instances, as package fleet does, and also filters by severity.
func (r *Area) Instances(
	scope state.Scope, filter *model.InstanceFilter, page model.PageInput,
) (*model.InstanceConnection, error) {
	if filter != nil && len(filter.Severity) > 0 {
		judge := r.QuickExplainerOf(context.Background(), r.ViewOf(scope))
		filter = new(*filter)
		filter.HasSeverity = HasSeverity(filter.Severity, judge.InstanceVerdict)
	}
	return r.fleet.Instances(scope, filter, page)
}

// Services returns a page of the services, as package services does, and also filters by severity.
func (r *Area) Services(
	scope state.Scope, filter *model.ServiceFilter, page model.PageInput,
) (*model.ServiceConnection, error) {
	if filter != nil && len(filter.Severity) > 0 {
		judge := r.QuickExplainerOf(context.Background(), r.ViewOf(scope))
		filter = new(*filter)
		filter.HasSeverity = HasSeverity(filter.Severity, judge.ServiceVerdict)
	}
	return r.services.Services(scope, filter, page)
}

// HasSeverity returns a filter for the objects whose verdict has one of some severities.
func HasSeverity[T any](wanted []model.Severity, judge func(*T) model.Verdict) func(*T) bool {
	return func(object *T) bool { return slices.Contains(wanted, judge(object).Severity) }
}
