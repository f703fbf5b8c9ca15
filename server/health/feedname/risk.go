package feedname

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// EmptiedRisks returns a risk for each name of the feed that has no entry left once some services have left it.
func EmptiedRisks(v state.View, leaving []*model.Service) []model.Warning {
	whole := v.Unrestricted() // an entry that the caller cannot see serves the name too
	isLeaving := map[model.ServiceID]bool{}
	var names []state.EntryName
	for _, service := range leaving {
		isLeaving[service.ID] = true
		if whole.HasEntries(service.ID) {
			names = append(names, Of(whole, service)...)
		}
	}
	slices.Sort(names)
	risks := []model.Warning{}
	for _, name := range slices.Compact(names) {
		if !losesLastEntry(whole, name, isLeaving) {
			continue
		}
		warning := model.Warning{
			Code:    model.WarnFeedNameEmptied,
			Message: fmt.Sprintf("%s would have no entry left in the discovery feed", name),
			Avoid:   "leave out one of its services, or register another one first",
		}
		risks = append(risks, warning.AsRisk(string(name)))
	}
	return base.SummarizeRisks(risks, "%d names would have no entry left in the discovery feed",
		"select fewer services, or register others first")
}

// losesLastEntry reports whether a name has entries, and none of them stays when some services leave the feed.
//
// Entries follow their services in a later commit. So an entry doesn't stay either if an earlier request has just taken
// its service out. Otherwise two requests for one half of a name each could both pass.
func losesLastEntry(v state.View, name state.EntryName, isLeaving map[model.ServiceID]bool) bool {
	stays := func(owner string) bool {
		service := v.Service(model.ServiceID(owner))
		if service == nil {
			return owner == model.ManualOwner
		}
		return !isLeaving[service.ID] && service.Maintenance == nil && service.Desired == model.WantRunning
	}
	entries := slices.AppendSeq(slices.Collect(state.FreshEntries(v, name)), state.StaleEntries(v, name))
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(entry *model.Entry) bool {
		isForeign := len(entry.Owners) == 0
		return isForeign || slices.ContainsFunc(entry.Owners, stays)
	})
}
