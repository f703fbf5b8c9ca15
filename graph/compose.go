package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/internal/pasted"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) PlanCompose(ctx context.Context, input model.ComposeInput) (*model.ComposePlan, error) {
	return pasted.Plan(ctx, r.registry, input)
}

func (r *queryResolver) ComposeFile(ctx context.Context, project string, version int) (*model.ComposeFile, error) {
	return pasted.File(ctx, r.registry, project, version)
}

func (r *mutationResolver) ApplyCompose(
	ctx context.Context, input model.ComposeInput,
) (*generated.ApplyComposePayload, error) {
	plan, revision, err := pasted.Apply(ctx, r.registry, input)
	if err != nil {
		return nil, err
	}
	return &generated.ApplyComposePayload{Plan: plan, Revision: revision}, nil
}
