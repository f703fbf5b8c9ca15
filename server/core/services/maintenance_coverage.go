package services

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// admit writes a service as it is after an admission, and returns it.
func admit(v View, w *Writes, service *model.Service, admission state.Admission) *model.Service {
	reason := strings.TrimSuffix("in maintenance: "+admission.Into[0].Reason, ": ")
	return writeCoverage(w, service, state.CoverageAfter(v, service, admission), reason)
}

// writeCoverage writes a service with a new Service.Maintenance, and returns it. It writes nothing if that is the same.
func writeCoverage(w *Writes, service *model.Service, covered *model.Maintenance, reason string) *model.Service {
	if covered == service.Maintenance {
		return service
	}
	next := service.Clone()
	next.Maintenance = covered
	w.Service(next, reason)
	return next
}

// matchingServices returns the services that a maintenance matches now, in order of their number.
func matchingServices(v View, m *model.Maintenance) (all []*model.Service) {
	whole := v.Unrestricted()
	switch {
	case m.Target.ServiceID != nil:
		all = append(all, whole.Service(*m.Target.ServiceID))
	case m.Target.Selector != nil:
		all = slices.Collect(state.ServicesWithLabels(whole, m.Target.Selector, ""))
	default:
		all = servicesOn(whole, m.Target.NodeUID)
	}
	return slices.DeleteFunc(all, func(s *model.Service) bool { return !state.MatchesMaintenance(v, s, m) })
}

// shownServices drops from a result the removed services, and those that have left the caller's scope while covered.
func shownServices(ctx context.Context, v View, services []*model.Service) []*model.Service {
	v.Scope = registrationScope(ctx)
	return slices.DeleteFunc(services, func(s *model.Service) bool { return s.Gone() || !v.SeesService(s) })
}
