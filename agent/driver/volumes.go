package driver

import (
	"context"
	"io"
	"time"

	"github.com/muster-cloud/muster/model"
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

// Roots is the optional ability to run a machine on a volume, in addition to VolumeFiles. Such a machine needs no image
// to start, and is stopped before it is removed.
type Roots interface {
	// FillRoot copies the image to the root volume, which must exist, if Spec.Root.Fill is set and the volume is empty.
	// It may take long. After an error or a crash, Launch refuses the volume until a further call has succeeded.
	FillRoot(ctx context.Context, spec Spec) error
}

// Mounts returns Volumes, after the root volume at "/" if the machine has one.
func (s *Spec) Mounts() []model.VolumeMount {
	if s.Root == nil {
		return s.Volumes
	}
	return append([]model.VolumeMount{{Name: s.Root.Volume, Path: "/"}}, s.Volumes...)
}

func (s *Spec) validateSource() error {
	if s.Root != nil {
		return model.CheckName("root", s.Root.Volume)
	}
	return model.CheckImageName("image", s.Image)
}

// VolumeGrants is the optional ability to prepare the volumes of a machine for a service that starts no process.
type VolumeGrants interface {
	// GrantVolumes makes a user the owner of the volumes, as StartProcess would. Where it does not, it writes why
	// to notes. ErrNotFound: the machine does not exist; CONFLICT: it does not run.
	GrantVolumes(ctx context.Context, ref ProcessRef, user string, notes io.Writer) error
}

// MountedFiles is the optional ability to mount the files in Spec.Runtime.MountFiles.
type MountedFiles interface {
	// MountedFilesDir returns the directory in which a launch expects each file under its id, as the server stores it.
	// The caller creates the directory and its files, and deletes the unused ones.
	MountedFilesDir() string
}

// Secrets is the optional ability to mount Spec.Runtime.SecretMounts. Their values are written to no disk.
type Secrets interface {
	// SetSecrets provides the values for the next launch of a machine, by id. nil discards them.
	SetSecrets(machine string, values map[string][]byte)
}
