package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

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
