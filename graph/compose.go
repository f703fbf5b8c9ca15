package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/internal/composeapply"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) PlanCompose(ctx context.Context, input model.ComposeInput) (*model.ComposePlan, error) {
	return composeapply.Plan(ctx, r.registry, input)
}

func (r *queryResolver) ComposeFile(ctx context.Context, project string, version *int) (*model.ComposeFile, error) {
	return composeapply.File(ctx, r.registry, project, *version)
}

func (r *mutationResolver) ApplyCompose(
	ctx context.Context, input model.ComposeInput,
) (*generated.ApplyComposePayload, error) {
	plan, revision, err := composeapply.Apply(ctx, r.registry, input)
	return &generated.ApplyComposePayload{Plan: plan, Revision: revision}, err
}
