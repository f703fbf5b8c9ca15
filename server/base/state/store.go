package state

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Store persists the state, and what the server keeps beside it.
type Store interface {
	Load(ctx context.Context) (*model.State, error)
	// Commit stores a batch. When it fails with the code UNAVAILABLE, nothing was stored. When the error wraps
	// model.ErrOutcomeUnknown, the batch may have been stored. Any other error means that the database refuses the batch.
	Commit(ctx context.Context, b *model.Batch) error
	// BeginEpoch begins a new epoch while the store is in use.
	BeginEpoch(ctx context.Context, reason string, fork *model.ServerStart) error

	SaveLastUsed(ctx context.Context, used map[model.KeyID]time.Time) error
	SaveLastSeen(ctx context.Context, seen map[model.NodeUID]time.Time) error
	ForgetAudit(ctx context.Context, before time.Time) error
	ForgetRequests(ctx context.Context, before time.Time) error
	Compact(ctx context.Context, keep model.Retention) (floor model.Position, deleted int64, err error)
	// Checkpoint copies the write-ahead log into the database file. It returns false when it copied only a part.
	Checkpoint(ctx context.Context) (whole bool, err error)

	// CheckDisk examines the disk to which the store writes.
	CheckDisk(ctx context.Context) (model.Disk, error)
	// HangsFor returns for how long a write has been waiting for the disk, or 0 unless that is far longer than any
	// write should take. It never waits for the disk itself.
	HangsFor() time.Duration
	// DataSize returns the bytes that the store's directory takes there.
	DataSize() int64

	// VolumeBackupKey returns the key of volume backups. It is a secret, so it is not part of the state.
	VolumeBackupKey(ctx context.Context) (string, error)
	SaveVolumeBackupKey(ctx context.Context, key string) error
	// CredentialWrites counts the changes of credentials, which cause no revision.
	CredentialWrites() int64

	// SaveSilence stores how long nodes have been silent, for the next start of the server.
	SaveSilence(at time.Time, nodes map[model.NodeUID]time.Duration) error
	// EndSilence deletes nodes from the saved data after a heartbeat.
	EndSilence(nodes []model.NodeUID) error
	Silence() (at time.Time, nodes map[model.NodeUID]time.Duration)

	// ReadUptime passes on all rows of the uptime, sorted by group and day.
	ReadUptime(ctx context.Context, each func(model.UptimeRow)) error
	// SaveUptime writes and deletes rows, after which the history is complete up to a time.
	SaveUptime(ctx context.Context, rows []model.UptimeRow, until time.Time) error
	// MarkObserved moves that time without a write to the database.
	MarkObserved(ctx context.Context, until time.Time) error
	// ObservedUntil returns that time.
	ObservedUntil(ctx context.Context) (time.Time, error)
}

// Nudge tells an agent that the desired state of its node has changed.
type Nudge struct {
	UID             model.NodeUID // node
	Secure          bool          // whether the agent serves TLS
	Addr            string
	Port            int
	Instance        model.InstanceID
	DesiredRevision int64
	Incarnation     int64
}
