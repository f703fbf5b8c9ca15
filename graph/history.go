package graph

import (
	"context"
	"time"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/registry"
)

// at returns the registry for the field that is being resolved: that of the past below stateAt, otherwise the present.
func (r *Resolver) at(ctx context.Context) *registry.Registry {
	for field := graphql.GetFieldContext(ctx); field != nil; field = field.Parent {
		if past, ok := field.Result.(*muster.PastState); ok {
			return past.Reader.(*registry.Registry)
		}
	}
	return r.registry
}

func (r *queryResolver) StateAt(ctx context.Context, cursor *muster.Cursor, at *time.Time) (*muster.PastState, error) {
	then, err := r.registry.StateAt(ctx, muster.Moment{Cursor: cursor, Time: at})
	if err != nil {
		return nil, err
	}
	s := &muster.PastState{Reader: then}
	s.Cursor, s.At = then.Moment()
	return s, nil
}

func (r *queryResolver) Difference(
	ctx context.Context, from muster.Moment, to *muster.Moment, first *int, after *string,
) (*muster.DifferenceConnection, error) {
	return r.registry.Difference(ctx, from, to, muster.PageInput{First: first, After: after})
}

func (r *queryResolver) Timeline(
	ctx context.Context, filter *muster.TimelineFilter, first *int, after *string,
) (*muster.TimelineConnection, error) {
	return r.registry.Timeline(ctx, filter, muster.PageInput{First: first, After: after})
}

// stateResolver answers with the resolvers of queries, over the registry of a past state.
type stateResolver struct{}

// State returns the resolvers of a past state's fields.
func (r *Resolver) State() generated.StateResolver { return stateResolver{} }

func queryOf(s *muster.PastState) *queryResolver {
	return &queryResolver{&Resolver{s.Reader.(*registry.Registry)}}
}

func (stateResolver) Why(ctx context.Context, s *muster.PastState, id *string) (*muster.Why, error) {
	return queryOf(s).Why(ctx, id, nil)
}

func (stateResolver) UsageHistory(
	ctx context.Context, s *muster.PastState, id string, span *time.Duration,
) (*muster.UsageHistory, error) {
	return queryOf(s).UsageHistory(ctx, id, span)
}

func (stateResolver) Node(ctx context.Context, s *muster.PastState, id string) (*muster.Node, error) {
	return queryOf(s).Node(ctx, id)
}

func (stateResolver) Nodes(
	ctx context.Context, s *muster.PastState, filter *muster.NodeFilter, first *int, after *string,
) (*muster.NodeConnection, error) {
	return queryOf(s).Nodes(ctx, filter, first, after)
}

func (stateResolver) Instance(ctx context.Context, s *muster.PastState, id string) (*muster.Instance, error) {
	return queryOf(s).Instance(ctx, id)
}

func (stateResolver) Instances(
	ctx context.Context, s *muster.PastState, filter *muster.InstanceFilter, first *int, after *string,
) (*muster.InstanceConnection, error) {
	return queryOf(s).Instances(ctx, filter, first, after)
}

func (stateResolver) Service(ctx context.Context, s *muster.PastState, id string) (*muster.Service, error) {
	return queryOf(s).Service(ctx, id)
}

func (stateResolver) Services(
	ctx context.Context, s *muster.PastState, filter *muster.ServiceFilter, first *int, after *string,
) (*muster.ServiceConnection, error) {
	return queryOf(s).Services(ctx, filter, first, after)
}

func (stateResolver) App(ctx context.Context, s *muster.PastState, id string) (*muster.App, error) {
	return queryOf(s).App(ctx, id)
}

func (stateResolver) Apps(
	ctx context.Context, s *muster.PastState, filter *muster.AppFilter, first *int, after *string,
) (*muster.AppConnection, error) {
	return queryOf(s).Apps(ctx, filter, first, after)
}

func (stateResolver) Volumes(
	ctx context.Context, s *muster.PastState, nodeID *string, first *int, after *string,
) (*muster.VolumeConnection, error) {
	return queryOf(s).Volumes(ctx, nodeID, first, after)
}

func (stateResolver) VolumeRecords(
	ctx context.Context, s *muster.PastState, first *int, after *string,
) (*muster.VolumeRecordConnection, error) {
	return queryOf(s).VolumeRecords(ctx, first, after)
}

func (stateResolver) VolumeJobs(
	ctx context.Context, s *muster.PastState, first *int, after *string,
) (*muster.VolumeJobConnection, error) {
	return queryOf(s).VolumeJobs(ctx, first, after)
}
