package catalog

import (
	"context"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area keeps the images, uploads, secrets and variables that workloads use. Its methods are safe for concurrent use.
type Area struct {
	*base.Core

	Pulls pulls
	tags  tags
}

// New returns the area. It starts nothing.
func New(c *base.Core) *Area {
	r := &Area{Core: c}
	r.Pulls.queue = make(chan func(context.Context), maxPulls)
	r.Pulls.jobs = map[string]*pull{}
	r.tags.latest = map[string]*tagLookup{}
	return r
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{secrets.RowType(""), variables.RowType("")}
}
