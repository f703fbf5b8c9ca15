package inspect

import (
	"context"
	"sync/atomic"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/series"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/core/services"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/health/problems"
	"github.com/muster-cloud/muster/server/health/uptime"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/network"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// View is an immutable snapshot of the state.
type View = state.View

// Area answers the queries about the health and the history of the cluster. Its methods are safe for concurrent use.
type Area struct {
	*base.Core
	network    *network.Area
	volumes    *volumes.Area
	heartbeats *heartbeats.Area
	catalog    *catalog.Area
	fleet      *fleet.Area
	services   *services.Area
	discovery  *discovery.Area
	hosts      *hosts.Area
	problems   *problems.Area
	uptime     *uptime.Area
	judge      explain.Judge

	disk      diskState
	symptoms  atomic.Pointer[observation] // of the last poll
	surveys   surveys
	groups    groupCache
	histories usageHistories

	past *Past // nil for the present
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Volumes    *volumes.Area
	Heartbeats *heartbeats.Area
	Catalog    *catalog.Area
	Fleet      *fleet.Area
	Services   *services.Area
	Discovery  *discovery.Area
	Hosts      *hosts.Area
}

// New returns the area. It starts nothing.
func New(shared *base.Core, uses Areas) *Area {
	area := &Area{
		Core:       shared,
		network:    uses.Network,
		volumes:    uses.Volumes,
		heartbeats: uses.Heartbeats,
		catalog:    uses.Catalog,
		fleet:      uses.Fleet,
		services:   uses.Services,
		discovery:  uses.Discovery,
		hosts:      uses.Hosts,
		judge:      explain.NoJudge{},
	}
	area.uptime = uptime.New(shared, func() explain.Explainer { return area.clusterExplainer(false) })
	area.problems = problems.New(shared, area.clusterExplainer, area.uptime)
	area.histories.of = map[string]*series.Series{}
	area.histories.sampled = make(chan struct{})
	return area
}

// SetJudge lets the area judge the kinds that the core does not know. Call it before the area is used.
func (r *Area) SetJudge(judge explain.Judge) { r.judge = judge }

// Run watches the server's disk, samples resource usage, and tracks problems and uptime until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	return base.RunAll(ctx, r.watchDisk, r.sampleUsage, r.problems.Run, r.uptime.Run)
}
