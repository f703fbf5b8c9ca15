package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/internal/pasted"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ProjectVariables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	return r.registry.Versions().Variables(ctx, project)
}

func (r *mutationResolver) SetProjectVariables(
	ctx context.Context, input model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	return pasted.SetVariables(ctx, r.registry, input)
}
