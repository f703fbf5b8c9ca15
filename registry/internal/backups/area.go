package backups

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/moves"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area is this part of the registry, with its state in memory. Its methods are safe for concurrent use.
type Area struct {
	*core.Core
	pace       schedulePace
	heartbeats *heartbeats.Area
	volumes    *volumes.Area
	fleet      *fleet.Area
	apps       *apps.Area
	hosts      *hosts.Area
	moves      *moves.Area
	copier     Copier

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
	recoveryBegan   atomic.Int64                                 // a revision; 0: not yet
}

// Areas are the other areas that this one uses.
type Areas struct {
	Heartbeats *heartbeats.Area
	Volumes    *volumes.Area
	Hosts      *hosts.Area
	Fleet      *fleet.Area
	Apps       *apps.Area
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area {
	r := &Area{
		Core:       c,
		heartbeats: uses.Heartbeats,
		volumes:    uses.Volumes,
		hosts:      uses.Hosts,
		fleet:      uses.Fleet,
		apps:       uses.Apps,
	}
	r.moves = moves.New(c, moves.Areas{Volumes: r.volumes, Fleet: r.fleet, Apps: r.apps, Jobs: moveJobs{r}})
	return r
}
