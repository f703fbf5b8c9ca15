package simulation_test

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
)

// endMaintenance ends one of the maintenances by its id, for all of its services or for one that it may cover.
func (o *operator) endMaintenance(ctx context.Context) {
	choice := o.random.below(8)
	var only []model.ServiceID
	if o.random.chance(0.3) {
		only = []model.ServiceID{o.aService()}
		o.c.maintenanceEndedFor.Store(only[0], true)
	}
	end := func(ctx context.Context, l *serverRun) ([]*model.Service, int64, error) {
		in := model.EndMaintenanceInput{ID: "mnt-1", ServiceIDs: only}
		if all := slices.Collect(state.MaintenancesAfter(l.View(), "")); len(all) > 0 {
			in.ID = all[choice%len(all)].ID
		}
		result, err := l.Services.EndMaintenance(ctx, in)
		if err != nil {
			return nil, 0, err
		}
		return result.Services, result.Revision, nil
	}
	o.changeSeveral(ctx, "end maintenance", selection{}, end)
}

// verifyMaintenances checks the coverage, and that each service shows the one of its maintenances that ends last.
func (c *cluster) verifyMaintenances(v registry.View) {
	c.verifyCoverage()
	for s := range state.Where(v.Services(), state.IsInMaintenance) {
		shown, all := s.Maintenance, state.MaintenancesOf(v, s)
		if len(all) == 0 || len(all) != len(shown.Coverage.By) {
			c.fault("%s names the maintenances %v, of which %d exist", s.ID, shown.Coverage.By, len(all))
		}
		for _, m := range all {
			endsLater := shown.Until != nil && !m.IsOver(*shown.Until)
			if endsLater || m.ID == shown.ID && m.Edition != shown.Edition {
				c.fault("%s shows %s, but is covered by %s", s.ID, encoded(shown), encoded(m))
			}
		}
	}
}
