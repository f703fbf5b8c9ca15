package graph

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/services"
)

func (r *queryResolver) Service(ctx context.Context, id string) (*model.Service, error) {
	if err := model.CheckID("id", id); err != nil {
		return nil, err
	}
	return r.registry.Seen(ctx).FindService(id)
}

func (r *queryResolver) Services(
	ctx context.Context, filter *model.ServiceFilter, first *int, after *string, orderBy *model.Order,
) (*model.ServiceConnection, error) {
	return r.registry.Seen(ctx).Services(filter, orderedPage(first, after, orderBy))
}

func (r *subscriptionResolver) ServiceChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ServiceFilter, derived *bool,
) (<-chan *model.Event, error) {
	filter = cmp.Or(filter, &model.ServiceFilter{})
	filter.Derived = value(derived)
	return r.registry.Subscriptions.WatchServices(ctx, filter, watch.Request{})
}

// checkIntervals refuses an explicit interval of 0s. An absent interval already has the default of the schema here.
func checkIntervals(checks []model.Check) error {
	for k, check := range checks {
		if check.Interval == 0 {
			return model.InvalidField(fmt.Sprintf("checks[%d].interval", k), "0s is not between %s and %s; leave it out for %s",
				model.MinCheckInterval, model.MaxCheckInterval, model.DefaultCheckInterval)
		}
	}
	return nil
}

func (r *mutationResolver) DeployService(
	ctx context.Context, input model.DeployServiceInput,
) (*generated.DeployServicePayload, error) {
	if err := checkIntervals(input.Checks); err != nil {
		return nil, err
	}
	outcome, err := r.registry.Services.Deploy(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.DeployServicePayload{
		Service:     outcome.Object,
		Created:     outcome.Created,
		Differences: pointers(outcome.Differences),
		Warnings:    pointers(r.registry.Seen(ctx).NewServiceWarnings(outcome.Object)),
		Revision:    outcome.Revision,
	}, nil
}

func (r *mutationResolver) RegisterService(
	ctx context.Context, input model.RegisterServiceInput,
) (*generated.RegisterServicePayload, error) {
	if err := checkIntervals(input.Checks); err != nil {
		return nil, err
	}
	outcome, err := r.registry.EnsureService(ctx, input)
	return &generated.RegisterServicePayload{
		Service:     outcome.Object,
		Created:     outcome.Created,
		Differences: pointers(outcome.Differences),
		Warnings:    pointers(r.registry.Seen(ctx).NewServiceWarnings(outcome.Object)),
		Revision:    outcome.Revision,
	}, err
}

func (r *serviceResolver) SettingsVersion(_ context.Context, service *model.Service) (string, error) {
	return services.SettingsVersion(service), nil
}

func (r *mutationResolver) UpdateService(
	ctx context.Context, input model.UpdateServiceInput,
) (*generated.UpdateServicePayload, error) {
	if err := checkIntervals(input.Checks); err != nil {
		return nil, err
	}
	service, revision, err := r.registry.UpdateService(ctx, input)
	return &generated.UpdateServicePayload{Service: service, Revision: revision}, err
}

func (r *mutationResolver) StartService(
	ctx context.Context, input generated.StartServiceInput,
) (*generated.StartServicePayload, error) {
	service, revision, err := r.registry.Services.StartService(ctx, model.ServiceID(input.ID))
	return &generated.StartServicePayload{Service: service, Revision: revision}, err
}

func (r *mutationResolver) StopService(
	ctx context.Context, input generated.StopServiceInput,
) (*generated.StopServicePayload, error) {
	service, revision, err := r.registry.Services.StopService(ctx, model.ServiceID(input.ID))
	return &generated.StopServicePayload{Service: service, Revision: revision}, err
}

func (r *mutationResolver) RestartService(
	ctx context.Context, input generated.RestartServiceInput,
) (*generated.RestartServicePayload, error) {
	service, revision, err := r.registry.Services.RestartService(ctx, model.ServiceID(input.ID))
	return &generated.RestartServicePayload{Service: service, Revision: revision}, err
}

func (r *mutationResolver) RemoveService(
	ctx context.Context, input generated.RemoveServiceInput,
) (*generated.RemoveServicePayload, error) {
	service, revision, err := r.registry.RemoveService(ctx, model.ServiceID(input.ID))
	return &generated.RemoveServicePayload{Service: service, Revision: revision}, err
}

func (r *mutationResolver) RemoveServices(
	ctx context.Context, input model.RemoveServicesInput,
) (*model.RemoveServicesPayload, error) {
	return r.registry.RemoveServices(ctx, input)
}

func (r *queryResolver) PlanServiceRemoval(
	ctx context.Context, input model.RemoveServicesInput,
) (*model.ServicePlan, error) {
	return r.registry.Services.PlanRemoval(ctx, input)
}

func (r *mutationResolver) ReportCheck(
	ctx context.Context, input model.ReportCheckInput,
) (*generated.ReportCheckPayload, error) {
	service, err := r.registry.ReportCheck(ctx, input)
	return &generated.ReportCheckPayload{Service: service, Revision: r.registry.View().Head().Revision}, err
}

// Instance returns null some time after the instance was terminated.
func (r *serviceResolver) Instance(ctx context.Context, service *model.Service) (*model.Instance, error) {
	return r.seen(ctx).Instance(service.InstanceID), nil
}

// Node returns null while the instance is PENDING, and after its node was pruned or removed.
// NodeID returns null whenever Node does.
func (r *serviceResolver) NodeID(ctx context.Context, service *model.Service) (*string, error) {
	node, err := r.Node(ctx, service)
	if node == nil {
		return nil, err
	}
	return new(string(node.ID)), nil
}

func (r *serviceResolver) Node(ctx context.Context, service *model.Service) (*model.Node, error) {
	if service.External != nil && service.External.NodeUID != "" {
		return r.seen(ctx).Node(string(service.External.NodeUID)), nil
	}
	instance := r.seen(ctx).Instance(service.InstanceID)
	if instance == nil || instance.NodeUID == "" {
		return nil, nil
	}
	return r.seen(ctx).Node(string(instance.NodeUID)), nil
}

// Labels returns an empty map for a service without labels, because nil would be null.
func (r *serviceResolver) Labels(_ context.Context, service *model.Service) (model.Map, error) {
	return base.OrEmpty(service.Labels), nil
}

func (r *serviceResolver) CheckResults(ctx context.Context, service *model.Service) ([]*model.CheckResult, error) {
	if r.hasLeftScope(ctx, service) {
		return pointers(service.CheckResults), nil
	}
	return pointers(r.at(ctx).Services.CheckResultsThen(service)), nil
}

func (r *serviceResolver) UnconfirmedChecks(ctx context.Context, service *model.Service) ([]string, error) {
	if r.hasLeftScope(ctx, service) {
		return []string{}, nil
	}
	return r.at(ctx).Services.UnconfirmedChecks(service.ID), nil
}

// hasLeftScope reports whether the service of an event has since moved to a node that the caller may not see. The
// latest runs of its checks are from that node.
func (r *serviceResolver) hasLeftScope(ctx context.Context, service *model.Service) bool {
	return r.seen(ctx).Service(service.ID) == nil && r.at(ctx).Service(service.ID) != nil
}

func (r *serviceResolver) Health(ctx context.Context, service *model.Service) (model.ServiceHealth, error) {
	isWatched := graphql.GetOperationContext(ctx).Operation.Operation == ast.Subscription
	if isWatched && isRemovedAfterSuccess(r.seen(ctx).Service(service.ID)) {
		return service.Health, nil // the event is late, and the end of the instance since then is no fault
	}
	return r.at(ctx).Services.ServiceHealth(service), nil
}

// isRemovedAfterSuccess reports whether a service, which may be nil, ran once, succeeded, and is no longer wanted.
func isRemovedAfterSuccess(service *model.Service) bool {
	if service == nil || service.Restart.When != model.RestartNever || service.Desired == model.WantRunning {
		return false
	}
	return service.ExitCode != nil && *service.ExitCode == 0
}

func (r *serviceResolver) Changes(ctx context.Context, service *model.Service, first *int) ([]*model.Change, error) {
	return r.lastChanges(ctx, string(service.ID), first)
}

func (r *serviceResolver) Warnings(ctx context.Context, service *model.Service) ([]*model.Warning, error) {
	return pointers(r.at(ctx).Insight.ServiceWarnings(ctx, service)), nil
}

func (r *serviceResolver) ResponseTimes(
	ctx context.Context, service *model.Service, span *time.Duration,
) ([]*model.ResponseTimes, error) {
	if r.hasLeftScope(ctx, service) {
		return []*model.ResponseTimes{}, nil
	}
	return r.registry.Services.ResponseTimes(service, spanOf(span))
}

// JSON returns an empty map for a check without fields, because nil would be null.
func (checkResolver) JSON(_ context.Context, check *model.Check) (model.Map, error) {
	return base.OrEmpty(check.JSON), nil
}

func (r *serviceResolver) Project(ctx context.Context, service *model.Service) (string, error) {
	return r.at(ctx).Seen(ctx).ProjectOfService(service), nil
}
