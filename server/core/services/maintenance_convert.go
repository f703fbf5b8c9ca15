package services

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// ConvertMaintenances stores each maintenance in the format of 0.12.0, which exists only in its service, as an object.
// It has to be committed before the first request, because no other writer knows that format.
//
// Services share a maintenance if their target, their reason and their end are the same. So each service stays out of
// the feed as long as it would have.
func ConvertMaintenances(v View, w *Writes) error {
	const reason = "its maintenance was converted after the upgrade"
	converted, ids := map[string][]*model.Maintenance{}, newMaintenanceIDs(v) // by their TargetKey
	for service := range v.Services() {
		old := state.OldMaintenanceOf(v, service)
		if old == nil {
			continue
		}
		key := old.TargetKey()
		k := slices.IndexFunc(converted[key], func(m *model.Maintenance) bool { return isOfOneRequest(m, old) })
		if k < 0 {
			old.ID = ids.next()
			if err := state.PutMaintenance(w, old, "converted after the upgrade"); err != nil {
				return err
			}
			k = len(converted[key])
			converted[key] = append(converted[key], old)
		}
		admission := state.Admission{Into: converted[key][k : k+1], At: old.Since}
		writeCoverage(w, service, state.CoverageAfter(v, service, admission), reason)
	}
	return nil
}

// isOfOneRequest reports whether two maintenances of a target have the same reason and the same end time.
// Version 0.12.0 computed that time separately for each service, so a difference of less than a second is ignored.
func isOfOneRequest(a, b *model.Maintenance) bool {
	return a.Reason == b.Reason && base.ValueOrZero(a.Until).Sub(base.ValueOrZero(b.Until)).Abs() < time.Second
}
