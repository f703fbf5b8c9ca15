package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

// CreateVolume creates an empty volume.
func (r *mutationResolver) CreateVolume(
	ctx context.Context, input model.CreateVolumeInput,
) (*generated.CreateVolumePayload, error) {
	o, revision, err := r.registry.CreateVolume(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.CreateVolumePayload{Volume: o, Revision: revision}, nil
}

// FillManifest returns the manifest with which an app fills a volume.
func (r *queryResolver) FillManifest(ctx context.Context, volume string) ([]byte, error) {
	return r.registry.FillManifest(ctx, volume)
}

// FillConflicts compares files with a volume.
func (r *queryResolver) FillConflicts(ctx context.Context, input model.FillCheck) ([]string, error) {
	return r.registry.FillConflicts(ctx, input)
}

// AssignedSecret returns the value of a secret to the node that mounts it.
func (r *queryResolver) AssignedSecret(ctx context.Context, uid string, incarnation int64, id string) ([]byte, error) {
	return r.registry.AssignedSecret(ctx, model.NodeUID(uid), incarnation, id)
}
