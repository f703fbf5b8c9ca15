package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) VolumeBackupTarget(ctx context.Context) (*model.VolumeBackupTarget, error) {
	return r.registry.Backups.Target(ctx)
}

func (r *mutationResolver) SetVolumeBackupTarget(
	ctx context.Context, input model.SetVolumeBackupTargetInput,
) (*generated.SetVolumeBackupTargetPayload, error) {
	target, revision, err := r.registry.Backups.SetTarget(ctx, input)
	return &generated.SetVolumeBackupTargetPayload{Target: target, Revision: revision}, err
}

func (r *queryResolver) VolumeBackupPlace(ctx context.Context) (*model.VolumeBackupPlace, error) {
	return r.registry.Backups.ReadPlace(ctx)
}
