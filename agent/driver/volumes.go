package driver

import (
	"context"
	"time"
)

// Volumes is the optional ability to provide volumes, which are named directories that outlive machines, and to mount
// directories of the host. Launch creates a volume that does not exist. If a host path is not allowed or does not
// exist, Launch returns an error and creates no machine.
type Volumes interface {
	// Volumes returns the names of the volumes, sorted.
	Volumes(ctx context.Context) ([]string, error)
	// RemoveVolume deletes a volume and its content. The volume is listed until everything is deleted. Removing a
	// volume that does not exist is no error. ErrInUse: a machine mounts it; that machine may have Exited.
	RemoveVolume(ctx context.Context, name string) error
	// HostPaths returns the directories and files of the host that machines may mount, sorted. Everything below them is
	// allowed too.
	HostPaths() []string
}

// VolumeFiles is the optional ability that the ids and the backups of volumes need, in addition to Volumes.
type VolumeFiles interface {
	// VolumesDir returns the directory that has a directory for each volume. It creates it if necessary.
	VolumesDir() (string, error)
	// RenameVolume renames a volume durably. ErrInUse: a machine mounts it; ErrExists: the new name is taken.
	RenameVolume(ctx context.Context, from, to string) error
	// Pause stops all processes of a running machine until resume is called, and at most for limit, also if the agent
	// ends. resume returns an error if they have continued earlier.
	Pause(ctx context.Context, machine string, limit time.Duration) (resume func() error, err error)
}

// VolumeSizes is the optional ability to measure volumes.
type VolumeSizes interface {
	Volumes
	// VolumeUsage returns the disk space that a volume takes, in bytes. It may take long, and stops when ctx ends.
	VolumeUsage(ctx context.Context, name string) (int64, error)
}
