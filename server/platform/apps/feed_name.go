package apps

import (
	"cmp"
	"fmt"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// sharedNameWarnings warns of each name of a release that instances resolve to an external service alone. It does not
// say which service that is, because the caller may not see it.
func sharedNameWarnings(v View, release *model.Release) (warnings []model.Warning) {
	published := map[string]bool{}
	for _, spec := range release.Spec.RegisterWhenStable {
		published[directory.FeedName(spec.Cluster, cmp.Or(spec.Service, release.Spec.Name))] = true
	}
	for service := range state.ExternalServices(v.Unrestricted()) {
		bothChoseIt := release.Settings.RegisterWhenStable != nil && !state.HasDefaultEntries(service)
		for _, spec := range service.RegisterWhenStable {
			name := directory.FeedName(spec.Cluster, cmp.Or(spec.Service, service.Name))
			if bothChoseIt || !published[name] {
				continue
			}
			delete(published, name)
			warnings = append(warnings, model.Warning{
				Code: model.WarnFeedNameShared,
				Message: fmt.Sprintf("an external service has the name %s.%s too: load balancers get %s, "+
					"while instances keep getting only that service", name, directory.FeedDomain, release.Spec.Name),
				Avoid:       "give one of them another entry with --register",
				Acknowledge: "give both the same --register, so that they share the traffic",
			})
		}
	}
	return warnings
}
