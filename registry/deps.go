package registry

import (
	"context"
	"log/slog"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/watch"
)

// Deps contains the dependencies of a Registry.
type Deps struct {
	Store        Store
	History      History
	Hub          *watch.Hub
	Agents       Agents
	Logger       *slog.Logger // nil: slog.Default
	Certificates Certificates // nil: no TLS
	Feed         Feed         // nil: entries of the discovery feed are stored but not published
	Backups      Backups      // nil: no backups
	Uploads      Uploads      // nil: the uploads that services name are not checked
	ImageSource  ImageSource  // nil: no image is pulled
	Servers      Servers      // nil: none are listed
	Files        Files        // nil: lost files are not reported
	Logins       Logins       // required with ImageSource
	// HasVolumeTarget reports that the server has a place for the backups of volumes.
	HasVolumeTarget bool
	// KeysChanged is called after changes that may have revoked or limited keys or tokens. It must not block. It may be
	// nil.
	KeysChanged func()
	// RolloutStep is called after each committed step of an app, for tests that kill the server. It may be nil.
	RolloutStep func(step, app string)
}

// Checkpointer is a Store that can copy its write-ahead log into its database file. Checkpoint returns false when it
// copied only a part.
type Checkpointer interface {
	Checkpoint(ctx context.Context) (whole bool, err error)
}

// Backups reports the state of backups.
type Backups interface {
	// Last returns the last completed backup, or nil when there is none.
	Last() *model.Backup
	// Late returns why scheduled backups are late, and since when. The reason is empty when they are not late or not
	// scheduled.
	Late() (reason string, since time.Time)
}

// DiskChecker is a Store that can check the disk it writes to.
type DiskChecker interface {
	CheckDisk(ctx context.Context) (model.Disk, error)
}

// History reads the change log and the audit.
type History interface {
	ChangesAfter(ctx context.Context, after int64, limit int) ([]*model.Change, error)
	ChangesOfAfter(ctx context.Context, objectID string, after int64, limit int) ([]*model.Change, error)
	LastChanges(ctx context.Context, objectIDs []string, n int) (map[string][]*model.Change, error)
	AuditBefore(ctx context.Context, f *model.AuditFilter, before int64, limit int) ([]*model.AuditEntry, error)
}

// Agents calls the agents of nodes. Calls may fail: the next heartbeat makes up for a lost one.
type Agents interface {
	// Nudge informs the agent that the desired revision of its node has changed.
	Nudge(ctx context.Context, n Nudge) error
	// Identify returns the uid and the incarnation of the agent that answers at the node's address.
	Identify(ctx context.Context, n *model.Node) (model.NodeUID, int64, error)
}
