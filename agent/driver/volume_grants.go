package driver

import (
	"context"
	"io"
)

// VolumeGrants is the optional ability to prepare the volumes of a machine for a service that starts no process.
type VolumeGrants interface {
	// GrantVolumes makes a user the owner of the volumes, as StartProcess would. Where it does not, it writes why
	// to notes. ErrNotFound: the machine does not exist; CONFLICT: it does not run.
	GrantVolumes(ctx context.Context, ref ProcessRef, user string, notes io.Writer) error
}
