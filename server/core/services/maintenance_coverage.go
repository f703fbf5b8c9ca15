package services

import (
	"cmp"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// writeCoverage writes a service that exactly these maintenances cover, and returns it. It writes nothing if they cover
// it already. The state deletes a maintenance that loses its last service.
func writeCoverage(
	w *Writes, service *model.Service, maintenances []*model.Maintenance, now time.Time, reason string,
) *model.Service {
	covered := coverage(service, maintenances, now)
	if covered == service.Maintenance {
		return service
	}
	next := service.Clone()
	next.Maintenance = covered
	w.Service(next, reason)
	return next
}

// coverage returns the Service.Maintenance of a service that exactly these maintenances cover. It returns the service's
// own pointer if nothing changes. now counts only for a service that is not in maintenance yet.
func coverage(service *model.Service, maintenances []*model.Maintenance, now time.Time) *model.Maintenance {
	if len(maintenances) == 0 {
		return nil
	}
	since := now
	if service.Maintenance != nil {
		since = service.Maintenance.CoveredSince()
	}
	slices.SortFunc(maintenances, compareNumbers)
	last := *slices.MaxFunc(maintenances, compareEnds)
	last.Coverage = model.Coverage{By: refsTo(maintenances), Since: since}
	present := service.Maintenance
	if present != nil && slices.Equal(present.Coverage.By, last.Coverage.By) && hasSameTerms(present, &last) {
		return present
	}
	return &last
}

func refsTo(maintenances []*model.Maintenance) []model.MaintenanceRef {
	refs := make([]model.MaintenanceRef, len(maintenances))
	for k, m := range maintenances {
		refs[k] = model.MaintenanceRef{ID: m.ID, Edition: m.Edition, ByRegistrar: m.ByRegistrar}
	}
	return refs
}

func compareNumbers(a, b *model.Maintenance) int {
	return cmp.Compare(state.SequenceNumber(string(a.ID)), state.SequenceNumber(string(b.ID)))
}

// compareEnds orders maintenances by their ends. One that doesn't end by itself is last.
func compareEnds(a, b *model.Maintenance) int {
	switch {
	case a.Until == nil && b.Until == nil:
		return 0
	case a.Until == nil:
		return 1
	case b.Until == nil:
		return -1
	}
	return a.Until.Compare(*b.Until)
}

// operatorMaintenances returns the maintenances of a service that no REGISTRAR has set.
func operatorMaintenances(v View, service *model.Service) []*model.Maintenance {
	return slices.DeleteFunc(state.MaintenancesOf(v, service), func(m *model.Maintenance) bool { return m.ByRegistrar })
}
