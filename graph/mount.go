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
	o, revision, err := r.registry.Volumes.CreateVolume(ctx, input)
	return &generated.CreateVolumePayload{Volume: o, Revision: revision}, err
}

// FillManifest returns the manifest with which an app fills a volume.
func (r *queryResolver) FillManifest(ctx context.Context, volume string) ([]byte, error) {
	return r.registry.Catalog.FillManifest(ctx, volume)
}

// FillConflicts compares files with a volume.
func (r *queryResolver) FillConflicts(ctx context.Context, input model.FillCheck) ([]string, error) {
	return r.registry.AgentCalls.FillConflicts(ctx, input)
}

// FillState describes a volume for the plan of a fill.
func (r *queryResolver) FillState(ctx context.Context, volume string, question []byte) (*model.FillState, error) {
	return r.registry.FillState(ctx, volume, question)
}

// ImportVolume starts to replace a volume by a tar file.
func (r *mutationResolver) ImportVolume(
	ctx context.Context, input model.ImportVolumeInput,
) (*generated.ImportVolumePayload, error) {
	j, revision, err := r.registry.Restores.ImportVolume(ctx, input)
	return &generated.ImportVolumePayload{Job: j, Revision: revision}, err
}

// AssignedSecret returns the value of a secret to the node that mounts it.
func (r *queryResolver) AssignedSecret(ctx context.Context, uid string, incarnation int64, id string) ([]byte, error) {
	return r.registry.Catalog.AssignedSecret(ctx, model.NodeUID(uid), incarnation, id)
}
