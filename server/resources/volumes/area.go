package volumes

import (
	"sync"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area creates, lists and removes volumes, and tracks their identity and their node. Its methods are safe for
// concurrent use.
type Area struct {
	*base.Core

	directories sync.Map // model.NodeUID to the []model.VolumeDirectory of its newest report
}

// New returns the area. It starts nothing.
func New(c *base.Core) *Area {
	return &Area{Core: c}
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{dailySetting.RowType(dailyKey), healthSetting.RowType(healthKey)}
}
