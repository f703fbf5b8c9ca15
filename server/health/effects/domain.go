package effects

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const domains = state.Kind[model.Host](model.KindHost)

// DomainsOf returns the domains of an owner or an instance.
func DomainsOf(v View, ownerID string) (names []string) {
	for _, domain := range domains.Tagged(v, state.OfOwner.Is(ownerID)) {
		names = append(names, domain.Name+domain.Path)
	}
	return names
}
