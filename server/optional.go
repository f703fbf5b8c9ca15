package server

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/store"
	"github.com/muster-cloud/muster/server/internal/feed"
)

// The registry finds these abilities by type assertions.
var (
	_ registry.Archive         = (*store.Store)(nil)
	_ registry.Checkpointer    = (*store.Store)(nil)
	_ registry.DiskChecker     = (*store.Store)(nil)
	_ registry.SilenceKeeper   = (*store.Store)(nil)
	_ registry.VolumeKeyKeeper = (*store.Store)(nil)
	_ registry.FeedUpdater     = (*feed.Discovery)(nil)
)

// The registry doesn't export this interface. internal/test/deptest compares the copy with the original.
var _ interface {
	BeginEpoch(ctx context.Context, reason string, fork *model.ServerStart) error
} = (*store.Store)(nil)

// The registry backs the server up after a change of credentials.
var _ interface{ CredentialWrites() int64 } = (*store.Store)(nil)

// The registry says how much of a full disk is the server's.
var _ interface{ DataSize() int64 } = (*store.Store)(nil)

// The registry records the uptime of services.
var _ interface {
	ReadUptime(ctx context.Context, each func(model.UptimeRow)) error
	SaveUptime(ctx context.Context, rows []model.UptimeRow, until time.Time) error
	MarkObserved(ctx context.Context, until time.Time) error
	ObservedUntil(ctx context.Context) (time.Time, error)
} = (*store.Store)(nil)
