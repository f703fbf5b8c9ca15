package links

import (
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// View is a short name for a snapshot of the state.
type View = state.View

// Area looks up the objects that an object uses or belongs to. Its methods are safe for concurrent use.
type Area struct {
	core    *core.Core
	catalog *catalog.Area
	hosts   *hosts.Area
}

// New returns the area.
func New(c *core.Core, images *catalog.Area, names *hosts.Area) *Area { return &Area{c, images, names} }
