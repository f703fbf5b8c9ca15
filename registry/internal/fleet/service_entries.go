package fleet

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// withDefaultPriority returns the specs with the default priority where none is set.
func withDefaultPriority(specs []model.RegistrationSpec) []model.RegistrationSpec {
	all := slices.Clone(specs)
	for k := range all {
		if all[k].Priority == nil {
			all[k].Priority = new(model.DefaultPriority)
		}
	}
	return all
}

// CheckTTLs refuses entries whose time to live is longer than the feed retains messages.
func (r *Area) CheckTTLs(specs []model.RegistrationSpec) error {
	if r.Feed == nil {
		return nil
	}
	for k := range specs {
		if err := r.Feed.CheckTTL("registerWhenStable.ttl", specs[k].TTL); err != nil {
			return err
		}
	}
	return nil
}
