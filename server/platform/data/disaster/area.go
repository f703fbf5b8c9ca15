package disaster

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/platform"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/platform/data/restores"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// server is a base.Backups that can back up the whole cluster.
type server interface {
	CheckPlace(place string) error
	Write(ctx context.Context, request inventory.Request) (inventory.Receipt, error)
	Inspect(ctx context.Context, setUp bool) inventory.Setup
	Recovery() *inventory.Recovery
}

// fileChecker is a server that can read its backups.
type fileChecker interface {
	RemoveIfDamaged(ctx context.Context, name, key string) (bool, error)
}

// Area schedules the server's own backups, and recovers a cluster from them. Its methods are safe for concurrent use.
type Area struct {
	core     *base.Core
	deps     *platform.Deps
	fleet    *fleet.Area
	backups  *backups.Area
	restores *restores.Area
	wake     chan struct{}

	mu       sync.Mutex
	schedule schedule
	setup    inventory.Setup
	progress progress
	outline  outline // of the last view that was outlined
}

// New returns the area. It starts nothing.
func New(c *base.Core, deps *platform.Deps, f *fleet.Area, b *backups.Area, recoveries *restores.Area) *Area {
	r := &Area{
		core:     c,
		deps:     deps,
		fleet:    f,
		backups:  b,
		restores: recoveries,
		wake:     make(chan struct{}, 1),
	}
	b.SetGate(r.holdsVolumes)
	b.SetServerFileCheck(r.checkStoredFile)
	return r
}

// Run completes a recovery and backs up the server, until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	if r.server() == nil {
		<-ctx.Done()
		return nil
	}
	runBackups := controller.Loop{Pass: r.runBackupPass, Wake: r.wake}.Run
	if r.server().Recovery() == nil {
		return runBackups(ctx)
	}
	return base.RunAll(ctx, runBackups, controller.Loop{Pass: r.runRecoveryPass}.Run)
}

func (r *Area) runRecoveryPass(ctx context.Context) time.Duration {
	if err := r.advanceRecovery(ctx); err != nil && ctx.Err() == nil {
		r.core.Logger.Warn("a step of the recovery failed; retrying", "err", err)
	}
	return delay.Aligned(r.core.Opts.SweepInterval)
}

func (r *Area) runBackupPass(ctx context.Context) time.Duration {
	r.inspectPlaces(ctx)
	r.backUpIfDue(ctx)
	return delay.Aligned(r.core.Opts.SweepInterval)
}

// place returns where volumes are backed up, or "".
func (r *Area) place() string {
	if r.deps.VolumeTarget == nil {
		return ""
	}
	return r.deps.VolumeTarget.Describe().Place
}

func (r *Area) isSetUp(v View) bool { return r.server() != nil && r.place() != "" && backups.Daily(v) }

// server returns nil if the registry has none that can back itself up. The area then does nothing.
func (r *Area) server() server {
	s, _ := r.core.Backups.(server)
	return s
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{outcomes.RowType(outcomeKey)}
}
