package services

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// The limits of the expired leases that stay listed.
const (
	maxLostLeases       = model.MaxExternalServices
	maxLostLeasesOfName = 100
)

// lostLeases counts the expired leases that stay listed.
type lostLeases struct {
	total  int
	byName map[state.EntryName]int
}

func (l *lostLeases) add(lease *model.Service) {
	l.total++
	for _, spec := range lease.RegisterWhenStable {
		l.byName[state.NameOfSpec(lease, spec)]++
	}
}

// needs reports whether the outage of a name needs one more lease as its record. One lease shows the outage to those who
// watch everything. But a board with a selector shows only the leases with its labels, so those stay too.
func (l *lostLeases) needs(lease *model.Service, name state.EntryName) bool {
	if l.total >= maxLostLeases || l.byName[name] >= maxLostLeasesOfName {
		return false
	}
	return l.byName[name] == 0 || len(lease.Labels) > 0
}

// withOutage marks an expiring lease as the record of an outage, if no other service serves one of its feed names.
// Without that record, removing the last service of a name would end the alert although the name is still down.
//
// reported has the leases that are such records already, and withOutage adds this one. The returned copy keeps only the
// entries of the names that need it, without annotations, because it may be stored for a long time. A lease that was
// never published had no clients, and is returned unchanged.
func withOutage(v View, lease *model.Service, reported *lostLeases) *model.Service {
	if lease.NeverPublished {
		return lease
	}
	unserved := feedname.Unserved(v, lease)
	var lost []model.RegistrationSpec
	for _, spec := range lease.RegisterWhenStable {
		name := state.NameOfSpec(lease, spec)
		if slices.Contains(unserved, name) && reported.needs(lease, name) {
			spec.Annotations = nil
			lost = append(lost, spec)
		}
	}
	if len(lost) == 0 {
		return lease
	}
	next := lease.Clone()
	next.LeftOutage = true
	next.RegisterWhenStable = lost
	reported.add(next)
	return next
}

// endServedOutages clears the mark of each lost lease whose outage is over, so that its record can be deleted. It
// returns the leases whose outage continues.
func endServedOutages(v View, w *Writes) *lostLeases {
	reported := &lostLeases{byName: map[state.EntryName]int{}}
	for lease := range state.LostLeases(v) {
		if !feedname.IsLostLease(v, lease) {
			endOutage(w, lease, "the outage of its name has ended")
			continue
		}
		reported.add(lease)
	}
	return reported
}

func endOutage(w *Writes, lease *model.Service, reason string) *model.Service {
	next := lease.Clone()
	next.LeftOutage = false
	w.Service(next, reason)
	return next
}

// FindListedService returns the service with an id or name. If no service has the name, it returns the oldest lost
// lease that has, or nil. CONFLICT: several services have the name.
func (r *Area) FindListedService(scope state.Scope, idOrName string) (*model.Service, error) {
	if service, err := r.FindService(scope, idOrName); service != nil || err != nil {
		return service, err
	}
	name, endpoint, hasEndpoint := strings.Cut(idOrName, "@")
	for service := range r.ViewOf(scope).ServicesCalled(name) {
		isAtEndpoint := service.External != nil && naming.SelectsEndpoint(endpoint, service.Address(), service.Port)
		if service.LeftOutage && (isAtEndpoint || !hasEndpoint) {
			return service, nil
		}
	}
	return nil, nil
}

// findLostLease returns the expired lease with an id or name, or nil if no such lease has left an outage. It returns
// CONFLICT with the ids to choose from if another service has that name too, so that a caller who means the expired
// lease never removes a live service.
func findLostLease(ctx context.Context, v View, given model.ServiceID) (*model.Service, error) {
	v.Scope = registrationScope(ctx)
	if lease := v.Service(given); lease != nil && lease.LeftOutage {
		return lease, nil
	}
	principal := model.PrincipalOf(ctx)
	var found *model.Service
	var lost, live []naming.Candidate
	for service := range v.ServicesCalled(string(given)) {
		switch {
		case principal.Role == model.Registrar && state.RegistrarOf(service) != principal.Key:
		case service.LeftOutage:
			found = service
			lost = append(lost, naming.Candidate{ID: string(service.ID), Detail: "expired lease"})
		case !service.Gone():
			live = append(live, naming.Candidate{ID: string(service.ID), Detail: "service, " + string(service.Status)})
		}
	}
	if found == nil {
		return nil, nil
	}
	var choice naming.Choice
	for _, candidate := range slices.Concat(lost, live) { // only the first ten are listed
		choice.Add(candidate)
	}
	if _, err := choice.ID(string(given)); err != nil {
		return nil, err
	}
	return found, nil
}

// selectLostLeases returns the lost leases that have the labels of a selector, and whose outage the caller may dismiss.
func selectLostLeases(ctx context.Context, v View, selector model.Map) (leases []*model.Service) {
	v.Scope = registrationScope(ctx)
	for service := range state.ServicesWithLabels(v, selector, "") {
		if service.LeftOutage && requireRightToDismiss(ctx, service) == nil {
			leases = append(leases, service)
		}
	}
	return leases
}

// dismissOutage ends the outage that a lost lease stands for.
func (r *Area) dismissOutage(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.Service, error) {
		v.Scope = registrationScope(ctx)
		lease := v.Service(id)
		if lease == nil || !lease.LeftOutage {
			return nil, base.ServiceNotFound(id)
		}
		if err := requireRightToDismiss(ctx, lease); err != nil {
			return nil, err
		}
		return endOutage(w, lease, "the outage of its name was dismissed"), nil
	})
}

func requireRightToDismiss(ctx context.Context, lease *model.Service) error {
	principal := model.PrincipalOf(ctx)
	switch {
	case principal.Role == model.Registrar && state.RegistrarOf(lease) != principal.Key:
		return refuseRegistrar(principal, "change only the services that it has registered")
	case lease.External != nil:
		return requireRoleForExternal(ctx)
	case principal.Role == model.Deployer: // it has found the lease in its project
		return nil
	}
	return principal.Check(model.ForOperator)
}
