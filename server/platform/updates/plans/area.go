package plans

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/services"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/platform/apps/jobs"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/platform/updates/checkouts"
	"github.com/muster-cloud/muster/server/platform/updates/undo"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area computes the writes, refusals and warnings of a change to a project. Its methods are safe for concurrent use.
type Area struct {
	core *base.Core
	uses Areas
}

// Areas are the other areas that this one calls.
type Areas struct {
	Catalog    *catalog.Area
	Fleet      *fleet.Area
	Services   *services.Area
	Apps       *apps.Area
	Jobs       *jobs.Area
	AgentCalls *agentcalls.Area
	Backups    *backups.Area
	Undo       *undo.Area
	Checkouts  *checkouts.Area
}

// New returns the area.
func New(c *base.Core, uses Areas) *Area { return &Area{core: c, uses: uses} }

// Write adds the changes of a target to a commit, and describes them in an empty plan.
func (r *Area) Write(v View, w *Writes, t *Target, plan *model.ProjectPlan) error {
	return r.newChange(t, plan).write(v, w)
}

// CopyPlacements completes the plan of a commit with the placements from the trial of the same target.
func (t *Target) CopyPlacements(plan, tried *model.ProjectPlan) {
	for k := range min(len(plan.Apps), len(t.members)) {
		plan.Apps[k].Plan.Placements = tried.Apps[k].Plan.Placements
	}
}

// NewPlan returns a plan without changes.
func NewPlan() *model.ProjectPlan {
	return &model.ProjectPlan{Apps: []model.PlannedApp{}, Volumes: []model.LeftVolume{}, Warnings: []model.Warning{}}
}

// tryTarget writes a target to a copy of the state, and places its replicas there.
func (r *Area) tryTarget(ctx context.Context, t *Target) (*model.ProjectPlan, error) {
	c := r.newChange(t, NewPlan())
	c.isPlan = true
	err := r.core.Commits.TryRequired(func(_ View, w *Writes) error {
		for _, image := range t.assumedImages {
			w.Image(image, "planned")
		}
		w.Require(r.core.Confined(ctx, c.write))
		w.Require(c.placeReplicas)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return c.plan, nil
}

// Try returns the plan of a target, and changes nothing. It also refuses to let apps start without data that
// another cluster has backed up.
func (r *Area) Try(ctx context.Context, t *Target) (*model.ProjectPlan, error) {
	plan, err := r.tryTarget(ctx, t)
	if err != nil || t.rollbackOf > 0 {
		return plan, err
	}
	var names []string
	for _, a := range plan.Apps[:len(t.members)] {
		for _, o := range a.Plan.Volumes {
			if model.CheckName("volume", o.Volume) == nil { // neither a host path nor temporary
				names = append(names, o.Volume)
			}
		}
	}
	warnings, err := r.uses.Backups.CheckNewVolumes(ctx, names)
	if err != nil {
		return nil, err
	}
	t.warnings = append(t.warnings, warnings...)
	plan.Warnings = append(plan.Warnings, warnings...)
	return plan, nil
}
