package graph

import (
	"context"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/registry/watch"
)

func (r *queryResolver) Service(ctx context.Context, id string) (*muster.Service, error) {
	if err := muster.CheckID("id", id); err != nil {
		return nil, err
	}
	return r.registry.Seen(ctx).FindService(id)
}

func (r *queryResolver) Services(ctx context.Context, filter *muster.ServiceFilter, first *int, after *string) (*muster.ServiceConnection, error) {
	return r.registry.Seen(ctx).Services(filter, muster.PageInput{First: first, After: after})
}

func (r *subscriptionResolver) ServiceChanges(
	ctx context.Context, _ *muster.Cursor, _ *bool, filter *muster.ServiceFilter,
) (<-chan *muster.Event, error) {
	return r.registry.WatchServices(ctx, filter, watch.Request{})
}

// asked refuses an explicit interval of 0s. An absent interval already has the default of the schema here.
func asked(checks []muster.Check) error {
	for _, c := range checks {
		if c.Interval == 0 {
			return muster.InvalidField("checks.interval", "0s is not between %s and %s; leave it out for %s",
				muster.MinCheckInterval, muster.MaxCheckInterval, muster.DefaultCheckInterval)
		}
	}
	return nil
}

func (r *mutationResolver) DeployService(ctx context.Context, input muster.DeployServiceInput) (*generated.DeployServicePayload, error) {
	if err := asked(input.Checks); err != nil {
		return nil, err
	}
	s, revision, err := r.registry.DeployService(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.DeployServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) RegisterService(ctx context.Context, input muster.RegisterServiceInput) (*generated.RegisterServicePayload, error) {
	if err := asked(input.Checks); err != nil {
		return nil, err
	}
	s, revision, err := r.registry.RegisterService(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RegisterServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) StartService(ctx context.Context, input generated.StartServiceInput) (*generated.StartServicePayload, error) {
	s, revision, err := r.registry.StartService(ctx, muster.ServiceID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.StartServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) StopService(ctx context.Context, input generated.StopServiceInput) (*generated.StopServicePayload, error) {
	s, revision, err := r.registry.StopService(ctx, muster.ServiceID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.StopServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) RestartService(ctx context.Context, input generated.RestartServiceInput) (*generated.RestartServicePayload, error) {
	s, revision, err := r.registry.RestartService(ctx, muster.ServiceID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.RestartServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) RemoveService(ctx context.Context, input generated.RemoveServiceInput) (*generated.RemoveServicePayload, error) {
	s, revision, err := r.registry.RemoveService(ctx, muster.ServiceID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.RemoveServicePayload{Service: s, Revision: revision}, nil
}

func (r *mutationResolver) ReportCheck(ctx context.Context, input muster.ReportCheckInput) (*generated.ReportCheckPayload, error) {
	s, err := r.registry.ReportCheck(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.ReportCheckPayload{Service: s}, nil
}

// Instance returns null some time after the instance was terminated.
func (r *serviceResolver) Instance(ctx context.Context, s *muster.Service) (*muster.Instance, error) {
	return r.at(ctx).Seen(ctx).Instance(s.InstanceID), nil
}

// Node returns null while the instance is PENDING, and after its node was pruned or removed.
func (r *serviceResolver) Node(ctx context.Context, s *muster.Service) (*muster.Node, error) {
	i := r.at(ctx).Seen(ctx).Instance(s.InstanceID)
	if i == nil || i.NodeUID == "" {
		return nil, nil
	}
	return r.at(ctx).Seen(ctx).Node(string(i.NodeUID)), nil
}

func (r *serviceResolver) CheckResults(ctx context.Context, s *muster.Service) ([]*muster.CheckResult, error) {
	found := r.at(ctx).CheckResults(s)
	out := make([]*muster.CheckResult, len(found))
	for i := range found {
		out[i] = &found[i]
	}
	return out, nil
}

func (r *serviceResolver) Health(ctx context.Context, s *muster.Service) (muster.ServiceHealth, error) {
	return r.at(ctx).ServiceHealth(s), nil
}

func (r *serviceResolver) UnhealthyBecause(ctx context.Context, s *muster.Service) (*muster.Evidence, error) {
	return r.at(ctx).ServiceEvidence(s), nil
}

func (r *serviceResolver) Changes(ctx context.Context, s *muster.Service, first *int) ([]*muster.Change, error) {
	return r.lastChanges(ctx, string(s.ID), first)
}
