package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/internal/composeapply"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ProjectVariables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	return r.registry.Versions.Variables(ctx, project)
}

func (r *queryResolver) DifferingProjectVariables(
	ctx context.Context, project string, checksums model.Map,
) ([]string, error) {
	return r.registry.Versions.DifferingVariables(ctx, project, checksums)
}

func (r *mutationResolver) SetProjectVariables(
	ctx context.Context, input model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	return composeapply.SetVariables(ctx, r.registry, input)
}

func (r *mutationResolver) ApplyProjectVariables(
	ctx context.Context, input model.ApplyProjectVariablesInput,
) (*generated.ApplyProjectVariablesPayload, error) {
	plan, revision, err := r.registry.Versions.ApplyVariables(ctx, input, composefile.Substitute)
	return &generated.ApplyProjectVariablesPayload{Plan: plan, Revision: revision}, err
}
