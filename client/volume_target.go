package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// VolumeBackupTarget returns where the backups of volumes are written.
func (c *Client) VolumeBackupTarget(ctx context.Context) (*model.VolumeBackupTarget, error) {
	answer, err := operations.GetVolumeBackupTarget(ctx, c.repeating)
	return answer.VolumeBackupTarget, err
}

// SetVolumeBackupTarget has the server test and store a place for the backups of volumes. An empty place removes it.
func (c *Client) SetVolumeBackupTarget(
	ctx context.Context, in model.SetVolumeBackupTargetInput,
) (*model.VolumeBackupTarget, error) {
	answer, err := operations.SetVolumeBackupTarget(ctx, c.once, in.Place, in.AccessKeyID, in.SecretAccessKey)
	return orZero(answer.SetVolumeBackupTarget).Target, err
}

// VolumeBackupPlace returns whose backups of volumes are at the place.
func (c *Client) VolumeBackupPlace(ctx context.Context) (*model.VolumeBackupPlace, error) {
	answer, err := operations.GetVolumeBackupPlace(ctx, c.repeating)
	return answer.VolumeBackupPlace, err
}

// ScanBackupLine is ScanVolumeBackups that also lists the backups of another server's line, if one is named.
func (c *Client) ScanBackupLine(ctx context.Context, name, line string) (*model.VolumeJob, error) {
	answer, err := operations.ScanVolumeBackups(ctx, c.once, name, &line)
	return orZero(answer.ScanVolumeBackups).Job, err
}
