package undo

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/services"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area records the undo points of projects, and rolls a project back with its data. Its methods are safe for concurrent
// use.
type Area struct {
	core *core.Core
	uses Areas
}

// Areas are the other areas that this one calls.
type Areas struct {
	Fleet    *fleet.Area
	Services *services.Area
	Apps     *apps.Area
	Backups  *backups.Area
	Versions Versions
}

// Versions returns a project to an earlier version.
type Versions interface {
	// PlanReturn tries the version of a point on a project whose version is base, and returns its releases too.
	PlanReturn(
		ctx context.Context, in model.RollbackProjectInput, point *model.UndoPoint, base int,
	) (*model.ProjectPlan, []*model.Release, error)
	// PrepareReturn returns the mutation that applies the version of a point.
	PrepareReturn(
		ctx context.Context, in model.RollbackProjectInput, point *model.UndoPoint, actor string,
	) (state.Mutation, error)
	// Withdraw takes back the version that has waited for a failed point.
	Withdraw(ctx context.Context, project string, failed *model.UndoPoint)
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area { return &Area{core: c, uses: uses} }
