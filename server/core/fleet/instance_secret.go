package fleet

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// HasOwnInstance reports whether a service has an instance that deployService has launched for it, and neither is ending.
func HasOwnInstance(v View, s *model.Service) bool {
	if !s.OwnsInstance || s.OneOff() || s.Desired == model.WantTerminated {
		return false
	}
	i := v.Instance(s.InstanceID)
	return i != nil && i.Desired != model.WantTerminated && checkStandalone(v, i) == nil
}

// WithPresentSecrets returns a copy of a deployed service with the present values of its named secrets. It returns nil if
// the service has those, or cannot take one of them: it must still be able to start.
func WithPresentSecrets(v View, s *model.Service) *model.Service {
	if !HasOwnInstance(v, s) {
		return nil
	}
	v.Scope = state.Everything // the service has these secrets already
	next := s.Clone()
	err := catalog.ResolveSecrets(v, model.DefaultProject, &next.Runtime, nil)
	hasSameValue := func(a, b model.SecretMount) bool { return a.ID == b.ID }
	if err != nil || slices.EqualFunc(s.Runtime.SecretMounts(), next.Runtime.SecretMounts(), hasSameValue) {
		return nil
	}
	return next
}

// startWithPresentSecrets is StartGeneration for the request of a person.
func (r *Area) startWithPresentSecrets(v View, w *Writes, i *model.Instance, reason string) (*model.Instance, error) {
	for _, s := range state.LiveServicesOf(v, i.ID) {
		if renewed := WithPresentSecrets(v, s); renewed != nil {
			w.AssignService(renewed, "it gets the new value of a secret")
		}
	}
	return r.StartGeneration(v, w, i, reason)
}
