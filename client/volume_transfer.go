package client

import (
	"context"
	"errors"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ErrVolumeChanged is wrapped by the error of an export that is complete, but whose files may not belong together.
var ErrVolumeChanged = errors.New("a database in the copy may be damaged")

// ImportVolume starts an import, and returns its job. Send the files with TransferVolume, and then wait for the job.
// CONFLICT: an instance uses the volume.
func (c *Client) ImportVolume(ctx context.Context, input model.ImportVolumeInput) (*model.VolumeJob, error) {
	answer, err := operations.ImportVolume(ctx, c.once, input)
	return orZero(answer.ImportVolume).Job, err
}

// TransferVolume sends the tar file of an import from Stdin, or writes that of an export to Stdout. Stderr gets a line
// for each thing that is left out. CONFLICT: the node could not read or write all files.
func (c *Client) TransferVolume(ctx context.Context, transfer model.VolumeTransfer, streams ExecStreams) error {
	ws, err := c.dialExec(ctx, "/exec/volumes/", transfer.Volume)
	if err != nil {
		return explainMissingRoute(err)
	}
	switch exited, err := c.runSession(ctx, ws, model.ExecRequest{Transfer: &transfer}, streams); {
	case err != nil || exited.Failure == "":
		return err
	case exited.Code == 1:
		return model.Errorf(model.Conflict, "%s, so %w: stop the apps of the volume %s, and export it again",
			exited.Failure, ErrVolumeChanged, transfer.Volume)
	default:
		return model.Errorf(model.Conflict, "volume %s: %s", transfer.Volume, exited.Failure)
	}
}
