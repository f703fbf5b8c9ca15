package backups

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/platform"
	"github.com/muster-cloud/muster/server/platform/data/moves"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area schedules the backups of volumes, and tracks the jobs that nodes run on volumes. Its methods are safe for
// concurrent use.
type Area struct {
	*base.Core
	deps       *platform.Deps
	pace       schedulePace
	heartbeats *heartbeats.Area
	fleet      *fleet.Area
	parts      Parts
	jobs       Jobs

	volumeKey   volumeKeyCache
	withVolumes controller.Queue[model.AppID]
	rescan      rescan

	settingTarget sync.Mutex
	changesPlace  atomic.Bool

	locations       sync.Map // place.Source by location
	ancestry        atomic.Pointer[ancestry]
	surveyDue       atomic.Bool
	surveyedAt      int64    // the revision that surveyPlace has last seen
	pruning         sync.Map // the names of the volumes whose leftovers are being deleted
	lastDaily       atomic.Pointer[dailyPeriod]
	nextReading     time.Time                                    // of the place; only readPlaceDaily uses it
	checkServerFile func(ctx context.Context, name string) error // may be nil
	catchingUp      func() bool                                  // may be nil
}

// Areas are the other areas that this one uses.
type Areas struct {
	Heartbeats *heartbeats.Area
	Fleet      *fleet.Area
}

// New returns the area, which needs Connect before its use. It starts nothing.
func New(c *base.Core, deps *platform.Deps, uses Areas) *Area {
	r := &Area{Core: c, deps: deps, heartbeats: uses.Heartbeats, fleet: uses.Fleet}
	r.jobs = Jobs{r}
	return r
}

// Jobs has the methods with which other areas write volume jobs. Unlike those of Area, they are not released.
type Jobs struct{ *Area }

// Jobs returns the jobs of the area.
func (r *Area) Jobs() Jobs { return r.jobs }

// Parts are the areas whose work consists of volume jobs.
type Parts struct {
	Moves    *moves.Area
	Restores Restores
	Tests    Tests
}

// Connect tells the area to whom it passes the steps of jobs.
func (r *Area) Connect(parts Parts) { r.parts = parts }

// Restores is package restores, which describes the methods.
type Restores interface {
	Advance(ctx context.Context) (busy bool)
	Install(v View, w *Writes, j *model.VolumeJob)
	RetryElsewhere(v View, w *Writes, j *model.VolumeJob, failure string)
	StartStoppedApps(v View, w *Writes, j *model.VolumeJob)
}

// Tests is package testrestores, which describes the methods.
type Tests interface {
	StartIfDue(v View, w *Writes, set volumes.Set, now time.Time) bool
	ChooseBackups(v View, j *model.VolumeJob)
	StartChecks(v View, w *Writes, j *model.VolumeJob)
	Judge(ctx context.Context, j *model.VolumeJob) func(View, *Writes, *model.VolumeJob)
	AdvanceCopy(ctx context.Context, id string)
	NoteEnd(v View, w *Writes, j *model.VolumeJob, interrupted, wasDownloading bool)
	RemoveCopies(ctx context.Context)
	ProtectedBackups(v View, volume string) []string
	HasApps(v View, j *model.VolumeJob) bool
}
