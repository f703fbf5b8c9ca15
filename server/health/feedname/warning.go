package feedname

import (
	"math"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// ReportsOutage reports whether a service is the oldest of a name that only WARNING checks have emptied. That service
// counts as CRITICAL, so that the outage causes one critical alert.
//
// An entry may be deleted a commit after its service has failed. It doesn't count meanwhile, or the last service of a
// name would be WARNING for a moment.
func ReportsOutage(v state.View, service *model.Service) bool {
	return slices.ContainsFunc(Of(v, service), func(name state.EntryName) bool {
		first := state.FirstFailedService(v, name, model.SeverityWarning)
		if first == nil || first.ID != service.ID || state.FirstFailedService(v, name, model.SeverityCritical) != nil {
			return false
		}
		for entry := range state.FreshEntries(v, name) {
			if hasWorkedSince(v, entry, math.MaxInt64) {
				return false
			}
		}
		return true
	})
}

// hasWorkedSince reports whether an entry leads to something that works, and neither has changed from a revision on.
// Manual and foreign entries have no checks, and always work.
func hasWorkedSince(v state.View, entry *model.Entry, revision int64) bool {
	whole := v.Unrestricted()
	works := func(owner string) bool {
		service := whole.Service(model.ServiceID(owner))
		return owner == model.ManualOwner || service != nil && service.Health == model.HealthOK && service.Revision < revision
	}
	return entry.Revision < revision && (len(entry.Owners) == 0 || slices.ContainsFunc(entry.Owners, works))
}

// OutageReporters returns the other services for which a change of a service or an entry may alter ReportsOutage. It
// reads the present state, which may be newer than the change, and includes a service when in doubt.
func OutageReporters(v state.View, change *model.Change) (services []*model.Service) {
	whole := v.Unrestricted()
	add := func(service *model.Service) {
		if service != nil && string(service.ID) != change.ObjectID && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	for _, name := range namesConcernedBy(change) {
		first := state.FirstFailedService(whole, name, model.SeverityWarning)
		if first == nil || isServedSince(whole, name, change.Revision) || isCoveredByOtherChange(whole, change) {
			continue
		}
		add(first)
		if mayReplaceReporter(change) {
			add(state.NextFailedService(whole, name, model.SeverityWarning, change.Service.ID))
		}
	}
	return services
}

// namesConcernedBy returns the name of a changed entry, or those of a service that begins or ceases to fail.
func namesConcernedBy(change *model.Change) (names []state.EntryName) {
	if change.Entry != nil {
		return []state.EntryName{state.NameOfEntry(&change.Entry.Registration)}
	}
	if change.Service == nil || change.Previous == nil {
		return nil
	}
	before, after := change.Previous.Severity, state.ServiceRecordVerdict(change.Service).Severity
	hasTurned := before != after || change.Status != change.PreviousStatus ||
		change.Previous.Health != change.Service.Health
	isNews := hasTurned || change.Previous.FeedNames != nil
	if !isNews || !before.IsProblem() && !after.IsProblem() {
		return nil
	}
	for _, spec := range change.Service.RegisterWhenStable {
		names = append(names, state.NameOfSpec(change.Service, spec))
	}
	if former := change.Previous.FeedNames; former != nil {
		for _, name := range *former {
			names = append(names, state.EntryName(name))
		}
	}
	return names
}

// isServedSince reports whether one entry of a name has worked from before a revision until now. It looks at only a few
// entries, because a large commit may have changed thousands.
func isServedSince(v state.View, name state.EntryName, revision int64) bool {
	const mostEntries = 8
	count := 0
	for entry := range state.FreshEntries(v, name) {
		if hasWorkedSince(v, entry, revision) {
			return true
		}
		if count++; count == mostEntries {
			break
		}
	}
	return false
}

// isCoveredByOtherChange reports whether OutageReporters finds the same services for a change that goes with this one:
// the failure that comes before the deletion of an entry, or the entry that comes after a recovery.
func isCoveredByOtherChange(v state.View, change *model.Change) bool {
	if change.Service != nil {
		hasRecovered := change.Service.Health == model.HealthOK && change.Previous.FeedNames == nil
		published := 0
		for entry := range state.EntriesOwnedBy(v, change.Service.ID) {
			if entry.Revision > change.Revision {
				published++
			}
		}
		return hasRecovered && published == len(change.Service.RegisterWhenStable)
	}
	mayWork := func(owner string) bool {
		service := v.Service(model.ServiceID(owner))
		if service == nil || service.Revision > change.Revision {
			return true
		}
		return service.Health == model.HealthOK || !state.ServiceRecordVerdict(service).Severity.IsProblem()
	}
	return change.Deleted && len(change.Entry.Owners) > 0 && !slices.ContainsFunc(change.Entry.Owners, mayWork)
}

// mayReplaceReporter reports whether a change gives a WARNING to a service whose name may have been down already.
func mayReplaceReporter(change *model.Change) bool {
	if change.Service == nil || state.ServiceRecordVerdict(change.Service).Severity != model.SeverityWarning {
		return false
	}
	hasServed := change.Previous.HadEntries && change.Previous.Health == model.HealthOK && change.Previous.FeedNames == nil
	return !hasServed
}
