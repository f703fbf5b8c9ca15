package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// VolumeBackupTarget returns where the backups of volumes are written.
func (c *Client) VolumeBackupTarget(ctx context.Context) (*model.VolumeBackupTarget, error) {
	return unwrap(ctx, c, repeat, operations.GetVolumeBackupTarget,
		func(a *operations.GetVolumeBackupTargetResponse) *model.VolumeBackupTarget {
			return a.VolumeBackupTarget
		})
}

// SetVolumeBackupTarget has the server test and store a place for the backups of volumes. An empty place removes it.
func (c *Client) SetVolumeBackupTarget(
	ctx context.Context, in model.SetVolumeBackupTargetInput,
) (*model.VolumeBackupTarget, error) {
	send := func(ctx context.Context, api graphql.Client) (*operations.SetVolumeBackupTargetResponse, error) {
		return operations.SetVolumeBackupTarget(ctx, api, in.Place, in.AccessKeyID, in.SecretAccessKey)
	}
	return unwrap(ctx, c, once, send, func(a *operations.SetVolumeBackupTargetResponse) *model.VolumeBackupTarget {
		return a.SetVolumeBackupTarget.Target
	})
}
