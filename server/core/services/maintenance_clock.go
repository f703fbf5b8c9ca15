package services

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// AdvanceMaintenances begins and ends the maintenances whose time has come. It has to be called regularly.
func (r *Area) AdvanceMaintenances(ctx context.Context) {
	r.CommitStep(ctx, "begin and end maintenances", func(v View, w *Writes) error {
		now := state.Stamp(r.Opts.Now())
		// Each has a mutation of its own, because several may change the same service. The beginnings come first, so
		// that a service stays out between two maintenances that follow each other.
		for m := range state.PlannedMaintenances(v) {
			if m.Since.After(now) {
				break
			}
			if !m.IsOver(now) {
				w.Then(func(v View, w *Writes) error { return beginMaintenance(v, w, *m) })
			}
		}
		for m := range state.TimedMaintenances(v) {
			if !m.IsOver(now) {
				break
			}
			w.Then(func(v View, w *Writes) error {
				covered := slices.Collect(state.CoveredServices(v, m.ID, ""))
				newEnding("the time of its maintenance is over").end(v, w, m, covered, true)
				return nil
			})
		}
		return nil
	})
}

func beginMaintenance(v View, w *Writes, m model.Maintenance) error {
	m.IsPlanned = false
	if err := state.PutMaintenance(w, &m, "it has begun"); err != nil {
		return err
	}
	for _, service := range matchingServices(v, &m) {
		admit(v, w, service, state.Admission{Into: []*model.Maintenance{&m}, At: m.Since})
	}
	return nil
}
