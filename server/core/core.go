package core

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/access"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/core/external"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/core/inspect"
	"github.com/muster-cloud/muster/server/core/nodesync"
	"github.com/muster-cloud/muster/server/core/services"
	"github.com/muster-cloud/muster/server/core/subscriptions"
	"github.com/muster-cloud/muster/server/core/traffic"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/network"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Packages base and state document these types.
type (
	Deps    = base.Deps
	Options = base.Options
	View    = state.View
	Writes  = state.Writes
)

// ControlPlane holds the state of the cluster, and the areas for nodes, instances and services. All their methods are
// safe for concurrent use.
type ControlPlane struct {
	*base.Core
	Network    *network.Area
	Volumes    *volumes.Area
	Catalog    *catalog.Area
	AgentCalls *agentcalls.Area
	Hosts      *hosts.Area

	Heartbeats *heartbeats.Area
	Access     *access.Area
	Fleet      *fleet.Area
	Services   *services.Area
	Discovery  *discovery.Area
	External   *external.Area
	Traffic    *traffic.Area
	Insight    *inspect.Area

	Subscriptions *subscriptions.Area
	// NodeSync calls the platform, so it is created after Attach.
	NodeSync *nodesync.Area
}

// Platform has what a platform adds to the areas of the core. Its kinds of objects are in Deps.Extension instead. Each
// field may be empty.
type Platform struct {
	Verifiers       base.Verifiers
	RememberedHosts hosts.Remembered
	Participants    []nodesync.Participant
	// IsFinishedTask reports whether a service has ended and was meant to end.
	IsFinishedTask func(View, *model.Service) bool
}

// Attach creates the areas of a platform. They may call the areas of the core, and give Insight its Judge.
type Attach func(*ControlPlane) Platform

// Open loads the state from the store. It starts no goroutines; Run does. With a nil attach, the core runs alone.
func Open(ctx context.Context, deps Deps, opts Options, attach Attach) (*ControlPlane, error) {
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	if deps.Logger == nil {
		deps.Logger = slog.Default()
	}
	r := &ControlPlane{}
	r.connectAreas(base.New(&deps, opts, commitHooks{r}), attach)
	if err := r.reload(ctx); err != nil {
		return nil, fmt.Errorf("load the state: %w", err)
	}
	r.NodeSync.LoadStart()
	if err := r.Commits.CommitNow(ctx, base.SystemActor, upgradeRecords); err != nil {
		return nil, fmt.Errorf("convert the records of an earlier release: %w", err)
	}
	r.Heartbeats.LoadNodes()
	r.Commits.Accept()
	return r, nil
}

// upgradeRecords converts what earlier releases have stored, and what a migration in SQL cannot convert.
func upgradeRecords(v View, w *Writes) error {
	if err := volumes.Upgrade(v, w); err != nil {
		return err
	}
	return services.ConvertMaintenances(v, w)
}

// New returns the areas for a state that is loaded already and never changes, such as a past one.
func New(c *base.Core, attach Attach) *ControlPlane {
	r := &ControlPlane{}
	r.connectAreas(c, attach)
	return r
}

// connectAreas creates the areas. Each calls only areas that are created before it.
func (r *ControlPlane) connectAreas(c *base.Core, attach Attach) {
	r.Core = c
	r.Network = network.New(c)
	r.Volumes = volumes.New(c)
	r.Heartbeats = heartbeats.New(c, r.Network)
	r.Access = access.New(c, r.Heartbeats)
	r.Catalog = catalog.New(c)
	r.AgentCalls = agentcalls.New(c)
	r.Hosts = hosts.New(c, r.AgentCalls)
	r.Fleet = fleet.New(c, fleet.Areas{
		Network:    r.Network,
		Heartbeats: r.Heartbeats,
		Access:     r.Access,
		Catalog:    r.Catalog,
	})
	r.Services = services.New(c, services.Areas{
		Network:    r.Network,
		Heartbeats: r.Heartbeats,
		Catalog:    r.Catalog,
		AgentCalls: r.AgentCalls,
		Fleet:      r.Fleet,
	})
	r.Discovery = discovery.New(c, r.Heartbeats, r.Services)
	r.External = external.New(c, r.Services)
	r.Traffic = traffic.New(c, r.Network, r.AgentCalls)
	r.Insight = inspect.New(c, inspect.Areas{
		Network:    r.Network,
		Volumes:    r.Volumes,
		Heartbeats: r.Heartbeats,
		Catalog:    r.Catalog,
		Fleet:      r.Fleet,
		Services:   r.Services,
		Discovery:  r.Discovery,
		Hosts:      r.Hosts,
	})
	r.Subscriptions = subscriptions.New(c, r.Insight)

	var platform Platform
	if attach != nil {
		platform = attach(r)
	}
	r.connectPlatform(platform)
}

// connectPlatform installs the checks of requests, and creates NodeSync.
func (r *ControlPlane) connectPlatform(platform Platform) {
	r.SetVerifiers(platform.Verifiers)
	r.SetJudges(volumes.Judge, hosts.NewJudge(platform.RememberedHosts))
	participants := append([]nodesync.Participant{r.Volumes}, platform.Participants...)
	r.NodeSync = nodesync.New(r.Core, nodesync.Areas{
		Network:    r.Network,
		Volumes:    r.Volumes,
		Heartbeats: r.Heartbeats,
		AgentCalls: r.AgentCalls,
		Fleet:      r.Fleet,
		Services:   r.Services,
		External:   r.External,

		IsFinishedTask: platform.IsFinishedTask,
	}, participants...)
}

// Run commits mutations and does all background work, together with the loops of a platform, until ctx ends. It then
// completes the commit in progress and stores when nodes and keys were last seen.
func (r *ControlPlane) Run(ctx context.Context, platform ...func(context.Context) error) error {
	loops := []func(context.Context) error{
		r.Commits.Run, r.WriteRefusals, r.collectGarbage, r.Heartbeats.Run, r.Catalog.Run, r.AgentCalls.Run,
		r.Discovery.Run, r.Hosts.RecordStatuses, r.External.Run, r.Insight.Run, r.Traffic.Run, r.Hosts.Run,
	}
	err := base.RunAll(ctx, append(loops, platform...)...)
	flush, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	r.FlushLastRefusals(flush)
	return errors.Join(err, r.Heartbeats.Flush(flush), r.FlushLastUsed(flush))
}
