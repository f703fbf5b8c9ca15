package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *mutationResolver) LaunchOneOff(
	ctx context.Context, input generated.LaunchOneOffInput,
) (*generated.LaunchOneOffPayload, error) {
	s, revision, err := r.registry.LaunchOneOffWith(ctx, model.AppID(input.ID), input.Settings)
	if err != nil {
		return nil, err
	}
	return &generated.LaunchOneOffPayload{Service: s, Revision: revision}, nil
}
