package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Admission has the maintenances that begin to cover a service, or that cover it on new terms.
type Admission struct {
	Into   []*model.Maintenance
	At     time.Time // counts only for a service that is not in maintenance yet
	IsLate bool      // see MaintenanceRef.IsLate
}

func (a Admission) has(id model.MaintenanceID) bool {
	return slices.ContainsFunc(a.Into, func(m *model.Maintenance) bool { return m.ID == id })
}

// CoverageAfter returns Service.Maintenance after an admission. It returns the service's own pointer if nothing changes.
func CoverageAfter(v View, service *model.Service, admission Admission) *model.Maintenance {
	isReplaced := func(m *model.Maintenance) bool { return m.ID == "" || admission.has(m.ID) } // "": format of 0.12.0
	all := append(slices.DeleteFunc(MaintenancesOf(v, service), isReplaced), admission.Into...)
	return coverage(service, all, admission)
}

// CoverageWithout returns Service.Maintenance after some maintenances have ended for a service. It returns the
// service's own pointer if nothing changes.
func CoverageWithout(v View, service *model.Service, ends func(*model.Maintenance) bool) *model.Maintenance {
	return coverage(service, slices.DeleteFunc(MaintenancesOf(v, service), ends), Admission{})
}

func coverage(service *model.Service, all []*model.Maintenance, admission Admission) *model.Maintenance {
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, CompareMaintenances)
	present := service.Maintenance
	last := *slices.MaxFunc(all, compareEnds)
	last.Coverage = model.Coverage{Since: admission.At}
	if present != nil {
		last.Coverage.Since = present.CoveredSince()
	}
	for _, m := range all {
		ref := model.MaintenanceRef{ID: m.ID, Edition: m.Edition, ByRegistrar: m.ByRegistrar, IsStanding: m.IsStanding}
		ref.IsLate = admission.IsLate
		if !admission.has(m.ID) {
			ref.IsLate = present.Coverage.IsLateFor(m.ID)
		}
		last.Coverage.By = append(last.Coverage.By, ref)
	}
	if present != nil && slices.Equal(present.Coverage.By, last.Coverage.By) {
		return present
	}
	return &last
}

// CompareMaintenances orders maintenances by their numbers.
func CompareMaintenances(a, b *model.Maintenance) int {
	return cmp.Compare(SequenceNumber(string(a.ID)), SequenceNumber(string(b.ID)))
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
