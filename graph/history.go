package graph

import (
	"context"
	"time"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
)

// at returns the registry for the field that is being resolved: that of the past below stateAt, otherwise the present.
func (r *Resolver) at(ctx context.Context) *registry.Registry {
	for field := graphql.GetFieldContext(ctx); field != nil; field = field.Parent {
		if past, ok := field.Result.(*model.PastState); ok {
			return past.Reader.(*registry.Registry)
		}
	}
	return r.registry
}

func (r *queryResolver) StateAt(ctx context.Context, cursor *model.Cursor, at *time.Time) (*model.PastState, error) {
	then, err := r.registry.StateAt(ctx, model.Moment{Cursor: cursor, Time: at})
	if err != nil {
		return nil, err
	}
	s := &model.PastState{Reader: then}
	s.Cursor, s.At = then.Insight.Moment()
	return s, nil
}

func (r *queryResolver) Difference(
	ctx context.Context, from model.Moment, to *model.Moment, first *int, after *string,
) (*model.DifferenceConnection, error) {
	return r.registry.Insight.Difference(ctx, from, to, pageOf(first, after))
}

func (r *queryResolver) Timeline(
	ctx context.Context, filter *model.TimelineFilter, first *int, after *string,
) (*model.TimelineConnection, error) {
	return r.registry.Insight.Timeline(ctx, filter, pageOf(first, after))
}

// stateResolver answers with the resolvers of queries, over the registry of a past state.
type stateResolver struct{}

// State returns the resolvers of a past state's fields.
func (r *Resolver) State() generated.StateResolver { return stateResolver{} }

func queryOf(s *model.PastState) *queryResolver {
	return &queryResolver{&Resolver{s.Reader.(*registry.Registry)}}
}

func (stateResolver) Why(ctx context.Context, s *model.PastState, id *string) (*model.Why, error) {
	return queryOf(s).Why(ctx, id, nil)
}

func (stateResolver) UsageHistory(
	ctx context.Context, s *model.PastState, id string, span *time.Duration,
) (*model.UsageHistory, error) {
	return queryOf(s).UsageHistory(ctx, id, span)
}

func (stateResolver) Node(ctx context.Context, s *model.PastState, id string) (*model.Node, error) {
	return queryOf(s).Node(ctx, id)
}

func (stateResolver) Nodes(
	ctx context.Context, s *model.PastState, filter *model.NodeFilter, first *int, after *string,
	orderBy *model.Order,
) (*model.NodeConnection, error) {
	return queryOf(s).Nodes(ctx, filter, first, after, orderBy)
}

func (stateResolver) Instance(ctx context.Context, s *model.PastState, id string) (*model.Instance, error) {
	return queryOf(s).Instance(ctx, id, nil)
}

func (stateResolver) Instances(
	ctx context.Context, s *model.PastState, filter *model.InstanceFilter, first *int, after *string,
	orderBy *model.Order,
) (*model.InstanceConnection, error) {
	return queryOf(s).Instances(ctx, filter, first, after, orderBy)
}

func (stateResolver) Service(ctx context.Context, s *model.PastState, id string) (*model.Service, error) {
	return queryOf(s).Service(ctx, id)
}

func (stateResolver) Services(
	ctx context.Context, s *model.PastState, filter *model.ServiceFilter, first *int, after *string,
	orderBy *model.Order,
) (*model.ServiceConnection, error) {
	return queryOf(s).Services(ctx, filter, first, after, orderBy)
}

func (stateResolver) App(ctx context.Context, s *model.PastState, id string) (*model.App, error) {
	return queryOf(s).App(ctx, id)
}

func (stateResolver) Apps(
	ctx context.Context, s *model.PastState, filter *model.AppFilter, first *int, after *string,
	orderBy *model.Order,
) (*model.AppConnection, error) {
	return queryOf(s).Apps(ctx, filter, first, after, orderBy)
}

func (stateResolver) Volumes(
	ctx context.Context, s *model.PastState, nodeID *string, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeConnection, error) {
	return queryOf(s).Volumes(ctx, nodeID, first, after, filter)
}

func (stateResolver) VolumeRecords(
	ctx context.Context, s *model.PastState, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeRecordConnection, error) {
	return queryOf(s).VolumeRecords(ctx, first, after, filter)
}

func (stateResolver) VolumeJobs(
	ctx context.Context, s *model.PastState, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeJobConnection, error) {
	return queryOf(s).VolumeJobs(ctx, first, after, filter)
}

func (stateResolver) Projects(
	ctx context.Context, s *model.PastState, first *int, after *string,
) (*model.ProjectConnection, error) {
	return queryOf(s).Projects(ctx, first, after)
}

func (stateResolver) Jobs(
	ctx context.Context, s *model.PastState, first *int, after *string, filter *model.ProjectFilter,
) (*model.JobConnection, error) {
	return queryOf(s).Jobs(ctx, first, after, filter)
}

func (stateResolver) Hosts(
	ctx context.Context, s *model.PastState, first *int, after *string, filter *model.ProjectFilter,
) (*model.HostConnection, error) {
	return queryOf(s).Hosts(ctx, first, after, filter)
}

func (stateResolver) Secrets(
	ctx context.Context, s *model.PastState, first *int, after *string, filter *model.ProjectFilter,
) (*model.SecretConnection, error) {
	return queryOf(s).Secrets(ctx, first, after, filter)
}
