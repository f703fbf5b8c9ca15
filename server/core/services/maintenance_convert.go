package services

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// hasOldFormat reports whether a maintenance exists only in its service, as in 0.12.0.
func hasOldFormat(maintenance *model.Maintenance) bool { return maintenance.ID == "" }

// ConvertMaintenances stores the maintenances in the format of 0.12.0 as objects, once all servers can read those.
// It has to be called regularly.
//
// Services share a maintenance if their target, their reason and their end are the same. So each service stays out of
// the feed as long as it would have.
func (r *Area) ConvertMaintenances(ctx context.Context) {
	if !hasOldMaintenance(r.View()) || r.ServerBelow(base.FormatMaintenances) != nil {
		return
	}
	r.CommitStep(ctx, "convert the maintenance of services", func(v View, w *Writes) error {
		const reason = "its maintenance was converted after the upgrade"
		converted, ids := map[string][]*model.Maintenance{}, newMaintenanceIDs(v) // by their TargetKey
		for service := range state.ServicesWithOldMaintenance(v) {
			old := state.MaintenancesOf(v, service)[0]
			key := old.TargetKey()
			k := slices.IndexFunc(converted[key], func(m *model.Maintenance) bool { return isOfOneRequest(m, old) })
			if k < 0 {
				maintenance := new(*old)
				maintenance.ID = ids.next()
				if err := state.PutMaintenance(w, maintenance, "converted after the upgrade"); err != nil {
					return err
				}
				k = len(converted[key])
				converted[key] = append(converted[key], maintenance)
			}
			writeCoverage(w, service, []*model.Maintenance{converted[key][k]}, old.Since, reason)
		}
		return nil
	})
}

// isOfOneRequest reports whether two maintenances of a target have the same reason and the same end time.
// Version 0.12.0 computed that time separately for each service, so a difference of less than a second is ignored.
func isOfOneRequest(a, b *model.Maintenance) bool {
	return a.Reason == b.Reason && base.ValueOrZero(a.Until).Sub(base.ValueOrZero(b.Until)).Abs() < time.Second
}

func hasOldMaintenance(v View) bool {
	for range state.ServicesWithOldMaintenance(v) {
		return true
	}
	return false
}
