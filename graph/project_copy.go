package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) PlanProjectCopy(ctx context.Context, input model.CopyProjectInput) (*model.CopyPlan, error) {
	return r.registry.Versions.PlanCopy(ctx, input)
}

func (r *mutationResolver) CopyProject(
	ctx context.Context, input model.CopyProjectInput,
) (*generated.CopyProjectPayload, error) {
	plan, revision, err := r.registry.Versions.Copy(ctx, input)
	return &generated.CopyProjectPayload{Plan: plan, Revision: revision}, err
}

func (r *projectResolver) Copy(_ context.Context, p *model.Project) (*model.ProjectCopy, error) {
	return r.registry.Versions.AsCopy(p), nil
}

func (r *projectResolver) Copies(_ context.Context, p *model.Project) ([]*model.ProjectCopy, error) {
	return r.registry.Versions.CopiesOf(p), nil
}
