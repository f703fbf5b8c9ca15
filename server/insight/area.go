package insight

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/core/inspect"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/alerts"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/platform/data/disaster"
	"github.com/muster-cloud/muster/server/platform/health"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/network"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// View is an immutable snapshot of the state.
type View = state.View

// Area answers the queries about the health and the history of the cluster, with the platform. Its methods are safe for
// concurrent use.
type Area struct {
	*inspect.Area
	network    *network.Area
	volumes    *volumes.Area
	heartbeats *heartbeats.Area
	hosts      *hosts.Area
	alerts     *alerts.Area
	backups    *backups.Area
	disaster   *disaster.Area
	judge      *health.Judge

	Pasts pasts
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Volumes    *volumes.Area
	Heartbeats *heartbeats.Area
	Hosts      *hosts.Area
	Alerts     *alerts.Area
	Backups    *backups.Area
	Disaster   *disaster.Area
}

// New returns the area, and gives the area of the core its Judge. It starts nothing.
func New(core *inspect.Area, uses Areas) *Area {
	area := &Area{
		Area:       core,
		network:    uses.Network,
		volumes:    uses.Volumes,
		heartbeats: uses.Heartbeats,
		hosts:      uses.Hosts,
		alerts:     uses.Alerts,
		backups:    uses.Backups,
		disaster:   uses.Disaster,
	}
	area.judge = health.NewJudge(facts{area})
	area.Pasts.loading = make(chan struct{}, 1)
	core.SetJudge(area.judge)
	return area
}

// SendAlerts sends alerts for the problems of the cluster until ctx ends.
func (r *Area) SendAlerts(ctx context.Context) error {
	return r.alerts.Run(ctx, r.StorageFailure, func() explain.Findings { return r.ProblemsForAlerts(ctx) })
}

// ClusterHealth adds the condition of the alert targets to the health of the core.
func (r *Area) ClusterHealth(scope state.Scope) *model.ClusterHealth {
	return r.Area.ClusterHealth(scope, r.alerts.Condition)
}

// ServiceWarnings adds the apps that cannot do without a service to the warnings of the core.
func (r *Area) ServiceWarnings(ctx context.Context, service *model.Service) []model.Warning {
	explainer := r.quickExplainer(ctx)
	return append(explainer.ServiceWarnings(service), explainer.WarnOfRemoval(service)...)
}

// quickExplainer returns an explainer with the symptoms of the last poll, for the rows of lists.
func (r *Area) quickExplainer(ctx context.Context) health.Explainer {
	return r.judge.Extend(r.QuickExplainer(ctx))
}
