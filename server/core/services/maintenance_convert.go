package services

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// hasOldFormat reports whether a maintenance exists only in its service, as in 0.12.0.
func hasOldFormat(maintenance *model.Maintenance) bool { return maintenance.ID == "" }

// ConvertMaintenances stores the maintenances in the format of 0.12.0 as objects, once all servers can read those.
// It has to be called regularly.
//
// Services share a maintenance only if their target, their reason and their end are the same. So each service stays out
// of the feed exactly as long as it would have.
func (r *Area) ConvertMaintenances(ctx context.Context) {
	if !hasOldMaintenance(r.View()) || r.ServerBelow(base.FormatMaintenances) != nil {
		return
	}
	r.CommitStep(ctx, "convert the maintenance of services", func(v View, w *Writes) error {
		const reason = "its maintenance was converted after the upgrade"
		type terms struct {
			target, reason string
			until          int64
		}
		converted, ids := map[terms]*model.Maintenance{}, newMaintenanceIDs(v)
		for service := range state.ServicesWithOldMaintenance(v) {
			old := state.MaintenancesOf(v, service)[0]
			key := terms{old.TargetKey(), old.Reason, base.ValueOrZero(old.Until).UnixMicro()}
			if converted[key] == nil {
				converted[key] = new(*old)
				converted[key].ID = ids.next()
				if err := state.PutMaintenance(w, converted[key], "converted after the upgrade"); err != nil {
					return err
				}
			}
			writeCoverage(w, service, []*model.Maintenance{converted[key]}, old.Since, reason)
		}
		return nil
	})
}

func hasOldMaintenance(v View) bool {
	for range state.ServicesWithOldMaintenance(v) {
		return true
	}
	return false
}
