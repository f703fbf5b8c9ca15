package client

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for volumes.
type (
	Volume           = operations.Volume
	VolumeEdge       = operations.VolumeEdge
	VolumeState      = operations.VolumeState
	VolumeConnection = operations.VolumeConnection
)

// Volumes returns a page of volumes, sorted by name. If node (id or uid) is not nil, it returns only volumes on that
// node.
func (c *Client) Volumes(ctx context.Context, node *string, page model.PageInput) (*VolumeConnection, error) {
	answer, err := operations.ListVolumes(ctx, c.repeating, node, page.First, page.After)
	return c.required(answer.Volumes, err)
}

// AllVolumes iterates over the volumes of one node, or of all nodes if node is nil. It ends after the first error.
func (c *Client) AllVolumes(ctx context.Context, node *string) iter.Seq2[*Volume, error] {
	return all(func(page model.PageInput) ([]*Volume, PageInfo, error) {
		return unpackPage[Volume](c.Volumes(ctx, node, page))
	})
}

// RemoveVolume deletes a volume and its files. node (id or uid) can be nil if only one node has the volume. It returns
// CONFLICT if an instance or an app uses the volume.
func (c *Client) RemoveVolume(ctx context.Context, name string, node *string) (*Volume, error) {
	return c.removeVolume(ctx, name, node, false)
}

// ForceRemoveVolume is RemoveVolume that also deletes the volume of a stopped app, which then starts with an empty one.
func (c *Client) ForceRemoveVolume(ctx context.Context, name string, node *string) (*Volume, error) {
	return c.removeVolume(ctx, name, node, true)
}

func (c *Client) removeVolume(ctx context.Context, name string, node *string, force bool) (*Volume, error) {
	answer, err := operations.RemoveVolume(ctx, c.once, name, node, force)
	return c.required(orZero(answer.RemoveVolume).Volume, err)
}

// AcceptVolume makes the directory that is in the place of a volume the volume. CONFLICT: the volume is not REPLACED.
func (c *Client) AcceptVolume(ctx context.Context, input model.AcceptVolumeInput) (*Volume, error) {
	answer, err := operations.AcceptVolume(ctx, c.once, input)
	return c.required(orZero(answer.AcceptVolume).Volume, err)
}

// InstanceWarnings returns a warning for each volume of an app to which an instance outside of apps can write.
func (c *Client) InstanceWarnings(ctx context.Context, id model.InstanceID) ([]model.Warning, error) {
	answer, err := operations.InstanceWarnings(ctx, c.repeating, string(id))
	return orZero(answer.Instance).Warnings, err
}

// CreateVolume creates an empty volume, which gets its node at the first use. An existing one is returned unchanged.
func (c *Client) CreateVolume(ctx context.Context, name string) (*Volume, error) {
	answer, err := operations.CreateVolume(ctx, c.repeating, name)
	return c.required(orZero(answer.CreateVolume).Volume, err)
}

// FillManifest returns the manifest with which an app fills a volume. It is empty if there is none.
func (c *Client) FillManifest(ctx context.Context, volume string) ([]byte, error) {
	answer, err := operations.ReadFillManifest(ctx, c.repeating, volume)
	return *orZero(answer.FillManifest), err
}

// FillConflicts returns the paths of the files that a fill would leave out, because they have changed in the volume.
// UNAVAILABLE: the node of the volume does not answer.
func (c *Client) FillConflicts(ctx context.Context, check model.FillCheck) ([]string, error) {
	answer, err := operations.ReadFillConflicts(ctx, c.once, check)
	return answer.FillConflicts, err
}

// FillState returns what a plan of the next fill of a volume needs.
func (c *Client) FillState(ctx context.Context, volume string, question []byte) (*model.FillState, error) {
	answer, err := operations.ReadFillState(ctx, c.repeating, volume, &question)
	return c.required(answer.FillState, err)
}
