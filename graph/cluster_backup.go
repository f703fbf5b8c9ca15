package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) BackupStatus(ctx context.Context) (*model.BackupStatus, error) {
	return r.registry.Disaster.Status(ctx)
}

func (r *mutationResolver) SetUpBackups(
	ctx context.Context, input model.SetUpBackupsInput,
) (*generated.SetUpBackupsPayload, error) {
	key, revision, err := r.registry.Disaster.SetUp(ctx, input)
	return &generated.SetUpBackupsPayload{Key: &key, Revision: revision}, err
}

func (r *mutationResolver) RetryRecovery(
	ctx context.Context, input generated.RetryRecoveryInput,
) (*generated.RetryRecoveryPayload, error) {
	revision, err := r.registry.Disaster.RetryRecovery(ctx, *input.Reason)
	return &generated.RetryRecoveryPayload{Revision: revision}, err
}

func (r *mutationResolver) PruneBackups(
	ctx context.Context, input model.PruneBackupsInput,
) (*generated.PruneBackupsPayload, error) {
	found, revision, err := r.registry.Backups.Prune(ctx, input)
	return &generated.PruneBackupsPayload{Backups: pointers(found), Revision: revision}, err
}
