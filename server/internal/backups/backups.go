package backups

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/transfer"
	"github.com/muster-cloud/muster/server/store"
	"github.com/muster-cloud/muster/server/store/images"
	"github.com/muster-cloud/muster/server/store/restore"
)

// Options are the parts and settings of the server that backups need. The server has applied their defaults.
type Options struct {
	*transfer.Streams
	Store        *store.Store
	Images       *images.Store
	DataDir      string
	AdminKeyFile string // its path
	Version      string
	IsDrill      bool // the cluster was recovered for practice, and writes to no destination

	// These are described at server.BackupOptions.
	To        string
	Every     time.Duration
	Keep      int
	Extent    Extent
	EncryptTo string
	Plain     bool
	Settings  string

	VolumesTo    string              // --volume-backup-to
	Repositories backup.Repositories // at VolumesTo; nil: the flag is not set
}

// Backups writes scheduled backups and tracks the last completed one.
type Backups struct {
	Options
	Destination Destination

	target   backup.Target       // nil: no schedule
	recovery *inventory.Recovery // nil: none has created the data directory
	written  backup.Series       // by the last call of Write that succeeded
	checker  restore.Checker     // of the last call of RemoveIfDamaged

	// encryption is that of the newest backup at the target, or before one was written, the first that was chosen.
	encryption atomic.Pointer[encryption]

	mu   sync.Mutex
	last *model.Backup
	// Attempts at the target, and at the place of the whole cluster.
	ofFlag, ofCluster backupFailure
}

// Open opens the destinations and loads the last backup. An unreachable destination is retried later. The result holds
// nothing that needs closing.
func Open(ctx context.Context, o Options) (b *Backups, err error) {
	b = &Backups{Options: o}
	if o.To != "" && !o.IsDrill {
		if b.target, err = backup.OpenTarget(o.To); err != nil {
			return nil, model.InvalidField("backup-to", "%v", err)
		}
	}
	if b.recovery, err = restore.ReadOrder(o.DataDir); err != nil {
		return nil, err
	}
	if b.last, err = o.Store.LastBackup(ctx); err != nil {
		return nil, err
	}
	if err := b.Destination.load(ctx, o); err != nil {
		return nil, err
	}
	return b, nil
}

// Target returns the destination of scheduled backups, or nil if there is no schedule.
func (b *Backups) Target() backup.Target { return b.target }
