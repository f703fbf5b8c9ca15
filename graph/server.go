package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Servers(context.Context) ([]*model.Server, error) {
	return r.registry.ListServers(), nil
}

func (r *mutationResolver) RemoveServer(
	ctx context.Context, input generated.RemoveServerInput,
) (*generated.RemoveServerPayload, error) {
	revision, err := r.registry.RemoveServer(ctx, input.Name)
	return &generated.RemoveServerPayload{Revision: revision}, err
}
