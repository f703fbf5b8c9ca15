package services

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// maintenanceTarget is a target of a request: a service, a node or a selector. It has one maintenance for each scope and
// start, because a limited key must not shorten the time of the services beyond it.
type maintenanceTarget struct {
	wanted   model.Maintenance    // what the request asks for, without id
	matched  []*model.Service     // what the target matches now, and the caller may change
	present  []*model.Maintenance // the stored maintenances that the request changes or ends, oldest first
	services []*model.Service     // what the request applies to, with removed ones, in order of their number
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
// wanted is the result of maintenanceOfRequest.
func findTargets(
	ctx context.Context, v View, in model.SetMaintenanceInput, wanted model.Maintenance,
) (targets []maintenanceTarget, replicas []*model.Service, err error) {
	replicas = []*model.Service{}
	switch {
	case in.Selector != nil:
		wanted.Target.Selector = in.Selector
	case in.NodeID != "":
		uid, err := base.ResolveNodeUID(v, &in.NodeID)
		if err != nil {
			return nil, nil, err
		}
		if replicas, err = replicasToSkip(ctx, v, uid, in); err != nil {
			return nil, nil, err
		}
		wanted.OfNode, wanted.Target.NodeID, wanted.Target.NodeUID = true, new(v.NodeByUID(uid).ID), uid
	default:
		targets, err = findNamedTargets(ctx, v, in, wanted)
		return targets, replicas, err
	}
	return append(targets, resolveTarget(ctx, v, in, wanted, matchingServices(v, &wanted))), replicas, nil
}

// findNamedTargets returns a target for each service that an input names.
func findNamedTargets(
	ctx context.Context, v View, in model.SetMaintenanceInput, wanted model.Maintenance,
) (targets []maintenanceTarget, err error) {
	names := in.ServiceIDs
	if in.ServiceID != "" {
		names = []model.ServiceID{in.ServiceID}
	}
	isFound := map[model.ServiceID]bool{}
	for _, name := range names {
		var matched []*model.Service
		service, err := findForMaintenance(ctx, v, name)
		if err == nil {
			matched, err = append(matched, service), checkVersion(service, in.IfVersion)
			wanted.Target.ServiceID, wanted.Target.Identity = new(service.ID), state.IdentityOf(v, service)
		} else if awaiting := findAwaiting(ctx, v, name); awaiting != nil && in.End {
			wanted.Target, err = awaiting.Target, nil
		}
		if err != nil {
			return nil, err
		}
		if id := *wanted.Target.ServiceID; !isFound[id] {
			isFound[id] = true
			targets = append(targets, resolveTarget(ctx, v, in, wanted, matched))
		}
	}
	return targets, nil
}

// findAwaiting returns the maintenance of the one removed service that has an id or a name such as db@10.0.0.7, or nil.
func findAwaiting(ctx context.Context, v View, name model.ServiceID) (found *model.Maintenance) {
	for m := range state.MaintenancesAfter(v, "") {
		if m.Target.ServiceID == nil || !controls(ctx, m) || len(matchingServices(v, m)) > 0 {
			continue
		}
		rest, hasName := strings.CutPrefix(m.Target.Identity, string(base.InProject(v.Scope.Project(), name)))
		isNamed := hasName && (rest == "" || strings.ContainsAny(rest[:1], "@: "))
		if !isNamed && *m.Target.ServiceID != name {
			continue
		}
		if found != nil && found.TargetKey() != m.TargetKey() {
			return nil
		}
		found = m
	}
	return found
}

// resolveTarget finds the maintenances and the services to which a request for a target applies.
func resolveTarget(
	ctx context.Context, v View, in model.SetMaintenanceInput, wanted model.Maintenance, matched []*model.Service,
) maintenanceTarget {
	target := maintenanceTarget{wanted: wanted, matched: matched}
	for m := range state.MaintenancesOfTarget(v, wanted.TargetKey()) {
		own, hasOthers := coveredToChange(ctx, v, m)
		if isAddressed(in, m, &wanted) && (in.End || !hasOthers) {
			target.present = append(target.present, m)
			target.services = append(target.services, own...)
		}
	}
	slices.SortFunc(target.present, state.CompareMaintenances)

	addsServices := !in.End && !in.KeepEnd
	endsNamed := in.End && wanted.Target.ServiceID != nil // the result has such a service even if it was not in maintenance
	if addsServices || endsNamed {
		target.services = append(target.services, matched...)
	}
	slices.SortFunc(target.services, func(a, b *model.Service) int {
		return cmp.Compare(state.SequenceNumber(string(a.ID)), state.SequenceNumber(string(b.ID)))
	})
	target.services = slices.Compact(target.services)
	return target
}

// isAddressed reports whether a request changes or ends a stored maintenance of its target.
func isAddressed(in model.SetMaintenanceInput, stored, wanted *model.Maintenance) bool {
	hasSameStart := stored.StartsAt.Equal(wanted.StartsAt)
	hasSameNodes := slices.Equal(stored.Scope.Nodes, wanted.Scope.Nodes)
	switch {
	case stored.Scope.Project != wanted.Scope.Project:
		return false
	case in.End:
		return !stored.IsPlanned
	case stored.Target.ServiceID == nil && stored.IsStanding && !hasSameNodes:
		return false
	case in.KeepEnd && in.StartsAt == nil:
		return !stored.IsPlanned
	}
	return hasSameStart
}

// controls reports whether the caller may end a standing maintenance as a whole, whichever services it covers.
func controls(ctx context.Context, m *model.Maintenance) bool {
	own := maintenanceScope(ctx)
	hasSameScope := !own.Unlimited() && own.Project == m.Scope.Project && slices.Equal(own.Nodes, m.Scope.Nodes)
	return m.IsStanding && (state.ScopeOf(ctx).All() || hasSameScope)
}

// coveredToChange returns the services of a maintenance that the caller may change, and whether it covers others too.
func coveredToChange(
	ctx context.Context, v View, maintenance *model.Maintenance,
) (own []*model.Service, hasOthers bool) {
	principal, scope, hasControl := model.PrincipalOf(ctx), state.ScopeOf(ctx), controls(ctx, maintenance)
	mayChange := func(service *model.Service) bool {
		if principal.Role == model.Registrar {
			return state.RegistrarOf(service) == principal.Key
		}
		if scope.Project() != "" { // it changes only the maintenances of its project
			return false
		}
		return scope.All() || service.External == nil && scope.SeesInstance(v, v.AnyInstance(service.InstanceID))
	}
	for service := range state.CoveredServices(v.Unrestricted(), maintenance.ID, "") {
		if hasControl || mayChange(service) {
			own = append(own, service)
		} else {
			hasOthers = true
		}
	}
	return own, hasOthers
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
	case v.Scope.Project() != "" && state.StoredProjectOf(v, s) == "":
		return nil, model.PrincipalOf(ctx).BeyondProject("set the maintenance of %s, which is in an app or a job", s.ID)
	case s.Status == model.ServiceUnknown:
		return nil, fleet.NotAdoptedError(s)
	case s.Status == model.ServiceRemoving:
		return nil, model.Errorf(model.Conflict, "service %s is being removed: it needs no maintenance", s.ID)
	}
	return s, nil
}

// replicasToSkip returns the replicas of a node, which have no maintenance. A key for some nodes may not change an
// external service. It cannot begin the maintenance of a node that has one, which would stay in the feed.
func replicasToSkip(
	ctx context.Context, v View, uid model.NodeUID, in model.SetMaintenanceInput,
) ([]*model.Service, error) {
	replicas := []*model.Service{}
	for _, s := range servicesOn(v, uid) {
		switch {
		case in.End, s.Gone(), s.Status == model.ServiceRemoving, s.Status == model.ServiceUnknown, s.IsPlaceholder():
		case s.Replica != nil:
			replicas = append(replicas, s)
		case s.External != nil:
			if err := requireRoleForExternal(ctx); err != nil {
				return nil, err
			}
		}
	}
	return replicas, nil
}
