package services

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// maintenanceTarget is a target of a request: a service, a node or a selector.
//
// A target usually has one maintenance at most. It gets a second one if a limited key sends a request while the first
// one covers services beyond that key, because the key must not shorten the time of those.
type maintenanceTarget struct {
	blank    model.Maintenance    // a maintenance of this target and of the caller, without id and terms
	matched  []*model.Service     // what the target matches now, and the caller may change
	present  []*model.Maintenance // the stored maintenances that the request changes or ends, oldest first
	services []*model.Service     // what the request applies to, with removed leases, in order of their number
}

// changes reports whether the request changes or ends a maintenance of one of its services.
func (t maintenanceTarget) changes(maintenance *model.Maintenance) bool {
	return slices.ContainsFunc(t.present, func(present *model.Maintenance) bool { return present.ID == maintenance.ID })
}

// servicesOf returns the services of some targets that are not removed.
func servicesOf(targets []maintenanceTarget) []*model.Service {
	services := []*model.Service{}
	for _, target := range targets {
		services = append(services, target.services...)
	}
	return slices.DeleteFunc(services, (*model.Service).Gone)
}

// findTargets returns the targets of an input, which share no service, and the replicas that a node's maintenance skips.
func findTargets(
	ctx context.Context, v View, in model.SetMaintenanceInput,
) (targets []maintenanceTarget, replicas []*model.Service, err error) {
	add := func(target model.MaintenanceTarget, matched ...*model.Service) {
		targets = append(targets, resolveTarget(ctx, v, in, target, matched))
	}
	replicas = []*model.Service{}
	switch {
	case in.NodeID != "":
		uid, err := base.ResolveNodeUID(v, &in.NodeID)
		if err != nil {
			return nil, nil, err
		}
		matched, skipped, err := selectOnNode(ctx, v, uid, in)
		if err != nil {
			return nil, nil, err
		}
		replicas = append(replicas, skipped...)
		add(model.MaintenanceTarget{NodeID: new(v.NodeByUID(uid).ID), NodeUID: uid}, matched...)
	case in.Selector != nil:
		add(model.MaintenanceTarget{Selector: in.Selector}, selectToChange(ctx, v, in.Selector)...)
	default:
		named, err := findNamed(ctx, v, in)
		if err != nil {
			return nil, nil, err
		}
		for _, service := range named {
			add(model.MaintenanceTarget{ServiceID: new(service.ID)}, service)
		}
	}
	return targets, replicas, nil
}

// resolveTarget finds the maintenances and the services to which a request for a target applies.
func resolveTarget(
	ctx context.Context, v View, in model.SetMaintenanceInput, of model.MaintenanceTarget, matched []*model.Service,
) maintenanceTarget {
	target := maintenanceTarget{blank: model.Maintenance{Target: of, OfNode: of.NodeID != nil}, matched: matched}
	if principal := model.PrincipalOf(ctx); principal.Role == model.Registrar {
		target.blank.ByRegistrar, target.blank.Target.Registrar = true, principal.Key
	}
	for maintenance := range state.MaintenancesOfTarget(v, target.blank.TargetKey()) {
		own, hasOthers := coveredToChange(ctx, v, maintenance)
		if in.End || !hasOthers {
			target.present = append(target.present, maintenance)
			target.services = append(target.services, own...)
		}
	}
	slices.SortFunc(target.present, compareNumbers)

	addsServices := !in.End && !in.KeepEnd
	endsNamed := in.End && of.ServiceID != nil // the result has such a service even if it was not in maintenance
	if addsServices || endsNamed {
		target.services = append(target.services, matched...)
	}
	slices.SortFunc(target.services, func(a, b *model.Service) int {
		return cmp.Compare(state.SequenceNumber(string(a.ID)), state.SequenceNumber(string(b.ID)))
	})
	target.services = slices.Compact(target.services)
	return target
}

// coveredToChange returns the services of a maintenance that the caller may change, and whether it covers others too.
func coveredToChange(
	ctx context.Context, v View, maintenance *model.Maintenance,
) (own []*model.Service, hasOthers bool) {
	principal, scope := model.PrincipalOf(ctx), state.ScopeOf(ctx)
	mayChange := func(service *model.Service) bool {
		if principal.Role == model.Registrar {
			return state.RegistrarOf(service) == principal.Key
		}
		return scope.All() || service.External == nil && scope.SeesInstance(v, v.AnyInstance(service.InstanceID))
	}
	for service := range state.CoveredServices(v.Unrestricted(), maintenance.ID, "") {
		if mayChange(service) {
			own = append(own, service)
		} else {
			hasOthers = true
		}
	}
	return own, hasOthers
}

// findNamed returns the services that an input names.
func findNamed(ctx context.Context, v View, in model.SetMaintenanceInput) ([]*model.Service, error) {
	ids := in.ServiceIDs
	if in.ServiceID != "" {
		ids = []model.ServiceID{in.ServiceID}
	}
	return findEach(ids, func(id model.ServiceID) (*model.Service, error) {
		service, err := findForMaintenance(ctx, v, id)
		if err != nil {
			return nil, err
		}
		return service, checkVersion(service, in.IfVersion)
	})
}

// findForMaintenance returns the service with an id or name, if the caller may change its maintenance.
func findForMaintenance(ctx context.Context, v View, id model.ServiceID) (*model.Service, error) {
	if err := model.CheckID("serviceId", string(id)); err != nil {
		return nil, err
	}
	s, err := findServiceToChange(ctx, v, id)
	namesOwner := model.CodeOf(err) == model.NotFound && state.FindOwner(v, string(id)) != nil
	switch {
	case namesOwner, err == nil && s.Replica != nil:
		return nil, model.Errorf(model.Conflict,
			"replicas have no maintenance: move them off their node with muster node drain")
	case err != nil:
		return nil, err
	case s.Status == model.ServiceUnknown:
		return nil, fleet.NotAdoptedError(s)
	case s.Status == model.ServiceRemoving:
		return nil, model.Errorf(model.Conflict, "service %s is being removed: it needs no maintenance", s.ID)
	}
	return s, nil
}

// selectOnNode returns the services that a node matches, and its replicas, which have no maintenance. A limited key may
// not change an external service. It cannot begin the maintenance of a node that has one, which would stay in the feed.
func selectOnNode(
	ctx context.Context, v View, uid model.NodeUID, in model.SetMaintenanceInput,
) (matched, replicas []*model.Service, err error) {
	for _, s := range servicesOn(v, uid) {
		isBeyondKey := s.External != nil && !v.Scope.All()
		switch {
		case s.Gone(), s.Status == model.ServiceRemoving, s.Status == model.ServiceUnknown, s.IsPlaceholder():
		case in.End && (s.Replica != nil || isBeyondKey):
		case s.Replica != nil:
			replicas = append(replicas, s)
		case isBeyondKey:
			return nil, nil, requireRoleForExternal(ctx)
		default:
			matched = append(matched, s)
		}
	}
	return matched, replicas, nil
}
