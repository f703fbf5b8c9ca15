package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *projectResolver) Versions(ctx context.Context, p *model.Project) ([]*model.ProjectVersion, error) {
	return r.at(ctx).Versions.Of(p), nil
}

func (r *queryResolver) PlanProject(
	ctx context.Context, input model.ApplyProjectInput, image *model.PlanImage,
) (*model.ProjectPlan, error) {
	return r.registry.Versions.Plan(ctx, input, *image)
}

func (r *queryResolver) PlanProjectRollback(
	ctx context.Context, input model.RollbackProjectInput,
) (*model.ProjectPlan, error) {
	return r.registry.Versions.PlanRollback(ctx, input)
}

func (r *queryResolver) PlanProjectRemoval(
	ctx context.Context, input model.RemoveProjectInput,
) (*model.ProjectPlan, error) {
	return r.registry.Versions.PlanRemoval(ctx, input)
}

func (r *mutationResolver) ApplyProject(
	ctx context.Context, input model.ApplyProjectInput,
) (*generated.ApplyProjectPayload, error) {
	plan, revision, err := r.registry.Versions.Apply(ctx, input)
	return &generated.ApplyProjectPayload{Plan: plan, Revision: revision}, err
}

func (r *mutationResolver) RollbackProject(
	ctx context.Context, input model.RollbackProjectInput,
) (*generated.RollbackProjectPayload, error) {
	plan, revision, err := r.registry.Versions.Rollback(ctx, input)
	return &generated.RollbackProjectPayload{Plan: plan, Revision: revision}, err
}

func (r *mutationResolver) RemoveProject(
	ctx context.Context, input model.RemoveProjectInput,
) (*generated.RemoveProjectPayload, error) {
	plan, revision, err := r.registry.Versions.Remove(ctx, input)
	return &generated.RemoveProjectPayload{Plan: plan, Revision: revision}, err
}

func (r *mutationResolver) StopProject(
	ctx context.Context, input model.ProjectAppsInput,
) (*generated.StopProjectPayload, error) {
	apps, revision, err := r.registry.Versions.StopApps(ctx, input)
	return &generated.StopProjectPayload{Apps: apps, Revision: revision}, err
}

func (r *mutationResolver) StartProject(
	ctx context.Context, input model.ProjectAppsInput,
) (*generated.StartProjectPayload, error) {
	apps, revision, err := r.registry.Versions.StartApps(ctx, input)
	return &generated.StartProjectPayload{Apps: apps, Revision: revision}, err
}

func (r *mutationResolver) RestartProject(
	ctx context.Context, input model.ProjectAppsInput,
) (*generated.RestartProjectPayload, error) {
	apps, revision, err := r.registry.Versions.RestartApps(ctx, input)
	return &generated.RestartProjectPayload{Apps: apps, Revision: revision}, err
}
