package graph

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

// Volumes lists the volumes of all nodes.
func (r *queryResolver) Volumes(
	ctx context.Context, nodeID *string, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedVolumes(filter.Source(), nodeID, pageOf(first, after))
	}
	return r.registry.Seen(ctx).Volumes(nodeID, pageOf(first, after))
}

// RemoveVolume deletes a volume.
func (r *mutationResolver) RemoveVolume(ctx context.Context, input model.RemoveVolumeInput) (*generated.RemoveVolumePayload, error) {
	o, revision, err := r.registry.Volumes.RemoveVolume(ctx, input)
	return &generated.RemoveVolumePayload{Volume: o, Revision: revision}, err
}

// Volumes lists the volumes of a node.
func (r *nodeResolver) Volumes(ctx context.Context, n *model.Node) ([]*model.Volume, error) {
	return r.at(ctx).Volumes.VolumesOn(n), nil
}

// Node returns the node that stores a volume.
func (r *volumeResolver) Node(ctx context.Context, o *model.Volume) (*model.Node, error) {
	return r.seen(ctx).Node(string(o.NodeUID)), nil
}

// Instances returns the instances that use a volume.
func (r *volumeResolver) Instances(ctx context.Context, o *model.Volume) ([]*model.Instance, error) {
	isHidden := func(i *model.Instance) bool { return r.seen(ctx).Instance(i.ID) == nil }
	return slices.DeleteFunc(r.at(ctx).Volumes.VolumeUsers(o), isHidden), nil
}

// AcceptVolume accepts the directory that is in the place of a volume.
func (r *mutationResolver) AcceptVolume(
	ctx context.Context, input model.AcceptVolumeInput,
) (*generated.AcceptVolumePayload, error) {
	o, revision, err := r.registry.Volumes.AcceptVolume(ctx, input)
	return &generated.AcceptVolumePayload{Volume: o, Revision: revision}, err
}

// Owner returns the app that owns a volume.
func (r *volumeResolver) Owner(ctx context.Context, o *model.Volume) (string, error) {
	return r.seen(ctx).VolumeOwner(o), nil
}

// Size returns the disk usage of a volume.
func (r *volumeResolver) Size(ctx context.Context, o *model.Volume) (*int64, error) {
	return r.at(ctx).Volumes.VolumeSize(o), nil
}

// LastBackup returns the newest backup of a volume.
func (r *volumeResolver) LastBackup(ctx context.Context, o *model.Volume) (*model.VolumeBackup, error) {
	return r.seen(ctx).LastVolumeBackup(o), nil
}

// Warnings returns the warnings about the volumes of an instance.
func (r *instanceResolver) Warnings(ctx context.Context, i *model.Instance) ([]*model.Warning, error) {
	return pointers(r.seen(ctx).InstanceWarnings(i)), nil
}
