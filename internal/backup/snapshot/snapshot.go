// Package snapshot declares what an agent needs from the repositories that hold the backups of volumes.
//
// agent/internal/restic implements it for real nodes, and internal/test/snapshottest in memory. A Session does NOT make
// a snapshot consistent: the caller pauses the writers.
package snapshot

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// ErrNoRepository is the error for a volume without a repository.
var ErrNoRepository = errors.New("the backup destination has no repository")

// ErrParentDiffers is the error for a snapshot that has not taken Source.Unchanged files from its parent.
var ErrParentDiffers = errors.New("the last backup lacks files that it should have")

// ErrOriginals is the error for a snapshot whose Source.Originals have changed or cannot be used. None remains.
var ErrOriginals = errors.New("the unchanged directories cannot be read from the volume")

// Opener gives a job access to the repositories of its volumes.
type Opener interface {
	// OpenRepositories starts a session with the key of the repositories. The caller closes it.
	OpenRepositories(job, key string) (Session, error)
}

// Session reads and writes the repositories of one job. Its methods must not be called concurrently.
type Session interface {
	// Prepare creates the repository of a volume unless it exists.
	Prepare(ctx context.Context, volume string) error
	// Snapshots lists the snapshots of a volume. now is the server's time. ErrNoRepository: the volume has none.
	Snapshots(ctx context.Context, volume string, now time.Time) (List, error)
	// DeleteDamaged deletes the unreadable snapshots of a volume, which l lacks, and returns their ids.
	DeleteDamaged(ctx context.Context, volume string, l List) (ids []string, err error)
	// Backup makes a snapshot of a volume.
	Backup(ctx context.Context, from Source) (model.VolumeBackup, error)
	// Restore creates the directory target, writes a snapshot durably to target/VOLUME, and returns its size in bytes.
	Restore(ctx context.Context, volume, id, target string) (size int64, err error)
	// Read verifies all files of a snapshot without storing them.
	Read(ctx context.Context, volume, id string) error
	// Undo deletes the snapshots that this session has made of a volume, if that is safe. Call Forget afterwards.
	Undo(ctx context.Context, volume string) error
	// Forget deletes snapshots, and the data that no other snapshot needs.
	Forget(ctx context.Context, volume string, ids []string) error
	// Close ends the session.
	Close()
}

// Repairer is a Session whose repositories can be damaged.
type Repairer interface {
	// Repair examines the repository of a volume as closely as a model.JobVolume.Examine says, and takes damaged files
	// out of it. It reports whether data may be missing afterwards, so that the next snapshot has to read all files.
	Repair(ctx context.Context, volume, depth string) (lacksData bool, err error)
	// IsComplete reports whether the repository has all data of a snapshot.
	IsComplete(ctx context.Context, volume, id string) (bool, error)
	// Drop is Forget that deletes no data, for a repository with incomplete snapshots.
	Drop(ctx context.Context, volume string, ids []string) error
}

// Source describes a snapshot to make.
type Source struct {
	Dir    string // of the volumes
	Volume string
	At     time.Time
	Live   bool     // writers run, so files that vanish are no error
	Draft  bool     // it is never restored, and only makes the next snapshot fast
	Parent string   // id of a snapshot whose unchanged files are not read again; empty: the newest
	With   []string // the other volumes that are backed up at the same moment
	// VolumeID is the id of the volume; empty: it has none.
	VolumeID string
	// IgnoreInodes takes a file for unchanged if it has the size and the time of modification that it has in Parent.
	IgnoreInodes bool
	// Unchanged is the number of files that must come from Parent, because Dir may lack their content. Otherwise no
	// snapshot remains, and the error is ErrParentDiffers.
	Unchanged int
	// Originals may be read in place of their copies in Dir; nil: none.
	Originals *Originals
	// ReadsAll compares the files with no earlier snapshot. Parent must be empty.
	ReadsAll bool
	// The following fields are stored with the snapshot, and mean the same as in model.VolumeBackup.
	ProjectVersion int
	Fill           string
	Unpaused       bool
	Provenance     string
}

// Originals are directories of a volume in use that equal their copies. A snapshot records the inode and the time of
// change of each file. Those of a copy are always new, so its directories would be stored again with each backup.
type Originals struct {
	Volume string // path
	Dirs   []OriginalDir
	// AreUnchanged reports whether they have equalled their copies until now. Call it after reading them.
	AreUnchanged func() bool
}

// OriginalDir is one of Originals.
type OriginalDir struct {
	Path          string // relative to the volume
	Device, Inode uint64
}

// List has the snapshots of a volume.
type List struct {
	Backups []model.VolumeBackup // newest first
	Drafts  []string             // ids
	// With has the other volumes that were to be backed up at the same moment, by the id of the backup.
	With map[string][]string
}
