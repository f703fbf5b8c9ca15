package agent_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// troubledDriver finds a problem of its host while troubled, and a failed unit always.
type troubledDriver struct {
	*drivertest.Fake
	troubled *atomic.Bool
}

func (d troubledDriver) Problems(context.Context) []model.NodeConditionInput {
	if !d.troubled.Load() {
		return nil
	}
	return []model.NodeConditionInput{{Code: model.DiskFull}}
}

func (troubledDriver) FailedUnits(context.Context) []model.NodeConditionInput {
	return []model.NodeConditionInput{{Code: model.UnitsFailed, Object: "i-1"}}
}

// Heartbeats report a full disk and failed units as conditions, and drop the first once the disk has space again.
func TestAgent_ReportsProblemsOfItsHost(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		var troubled atomic.Bool
		troubled.Store(true)
		w.wrap = func(one driver.Driver) driver.Driver { return troubledDriver{one.(*drivertest.Fake), &troubled} }
		w.start()
		pass(11 * time.Second)
		if found := w.conditions(); len(found) != 2 || found[0].Code != model.DiskFull || found[1].Code != model.UnitsFailed {
			t.Errorf("the first heartbeat reports %+v", found)
		}
		troubled.Store(false)
		pass(21 * time.Second)
		if found := w.conditions(); len(found) != 1 || found[0].Code != model.UnitsFailed {
			t.Errorf("with room again it reports %+v", found)
		}
	})
}
