package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ClusterHealth(ctx context.Context) (*model.ClusterHealth, error) {
	return r.registry.Seen(ctx).ClusterHealth(), nil
}

func (r *queryResolver) ServerInfo(context.Context) (*model.ServerInfo, error) {
	return r.registry.Insight.ServerInfo(), nil
}

func (r *mutationResolver) ReleaseBrake(ctx context.Context, input generated.ReleaseBrakeInput) (*generated.ReleaseBrakePayload, error) {
	brake, revision, err := r.registry.Heartbeats.ReleaseBrake(ctx, value(input.Reason))
	return &generated.ReleaseBrakePayload{Brake: brake, Revision: revision}, err
}

func (r *queryResolver) Servers(context.Context) ([]*model.Server, error) {
	return r.registry.ListServers(), nil
}

func (r *mutationResolver) RemoveServer(
	ctx context.Context, input generated.RemoveServerInput,
) (*generated.RemoveServerPayload, error) {
	revision, err := r.registry.RemoveServer(ctx, input.Name)
	return &generated.RemoveServerPayload{Revision: revision}, err
}
