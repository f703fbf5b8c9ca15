package services

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const endedOnRequest = "its maintenance was ended"

// EndMaintenance ends a maintenance for the services that the caller may change, or for some of them. NOT_FOUND: it
// doesn't exist for the caller; CONFLICT: it doesn't cover a service of the input.
func (r *Area) EndMaintenance(ctx context.Context, in model.EndMaintenanceInput) (*model.EndMaintenancePayload, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	var result *model.EndMaintenancePayload
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = registrationScope(ctx)
		maintenance := state.Maintenance(v, in.ID)
		services, err := servicesToEnd(ctx, v, maintenance, in)
		if err != nil {
			return err
		}
		ending := newEnding(endedOnRequest)
		ending.end(v, w, maintenance, services, in.ServiceIDs == nil && controls(ctx, maintenance))
		result = &model.EndMaintenancePayload{}
		result.Services, result.Remaining = ending.result(ctx, v)
		return nil
	})
	if err != nil {
		return nil, err
	}
	result.Revision = revision
	return result, nil
}

// servicesToEnd returns the services for which an input ends its maintenance, which may be nil.
func servicesToEnd(
	ctx context.Context, v View, maintenance *model.Maintenance, in model.EndMaintenanceInput,
) ([]*model.Service, error) {
	notFound := model.Errorf(model.NotFound, "there is no maintenance %q: see muster maintenance list", in.ID)
	if maintenance == nil {
		return nil, notFound
	}
	own, _ := coveredToChange(ctx, v, maintenance)
	switch principal := model.PrincipalOf(ctx); {
	case principal.Role == model.Registrar && maintenance.Target.Registrar != principal.Key:
		return nil, refuseRegistrar(principal, "end only a maintenance that it has set")
	case len(own) > 0, controls(ctx, maintenance):
	case !coversVisibleService(v, maintenance):
		return nil, notFound
	case principal.Role == model.Deployer:
		return nil, principal.BeyondProject("end the maintenance %s, which an OPERATOR has set", in.ID)
	default:
		return nil, requireRoleForExternal(ctx)
	}
	if in.ServiceIDs == nil {
		return own, nil
	}
	covered := map[model.ServiceID]*model.Service{}
	for _, service := range own {
		covered[service.ID] = service
	}
	return findEach(in.ServiceIDs, func(given model.ServiceID) (*model.Service, error) {
		if service := covered[given]; service != nil { // it may be a removed service
			return service, nil
		}
		service, err := findServiceToChange(ctx, v, given)
		if err == nil && covered[service.ID] == nil {
			return nil, model.Errorf(model.Conflict,
				"the maintenance %s doesn't cover %s: see muster maintenance list --service %[2]s", in.ID, service.ID)
		}
		return service, err
	})
}

// endTargets ends the maintenances of the targets of a request, and fills in its result. It fails if it ends nothing
// while a service of a target stays out, because the sender would believe that this service is back.
func endTargets(
	ctx context.Context, v View, w *Writes, targets []maintenanceTarget, result *model.SetMaintenancePayload,
) error {
	v.Scope = registrationScope(ctx)
	ending := newEnding(endedOnRequest)
	var staysOut *model.Service
	for _, target := range targets {
		for _, service := range target.services {
			ending.release(v, w, service, target.changes)
		}
		for _, m := range target.present {
			ending.delete(v, w, m, target.services, controls(ctx, m))
		}
		for m := range state.MaintenancesOfTarget(v, target.wanted.TargetKey()) {
			if m.IsPlanned && controls(ctx, m) {
				ending.addRemaining(m)
			}
		}
		for _, service := range target.matched {
			others := slices.DeleteFunc(state.MaintenancesOf(v, service), target.changes)
			ending.addRemaining(others...)
			if staysOut == nil && len(others) > 0 {
				staysOut = service
			}
		}
	}
	if !ending.hasEndedAny && staysOut != nil {
		return nothingEndedError(staysOut, state.MaintenancesOf(v, staysOut)[0])
	}
	result.Services, result.Remaining = ending.result(ctx, v)
	return nil
}

func nothingEndedError(service *model.Service, other *model.Maintenance) error {
	return model.Errorf(model.Conflict,
		"this target has no maintenance, but %s (%s) is in %s: end that with muster maintenance end %s",
		service.Name, service.ID, phrase.MaintenanceName(other.ID, other.Target, other.ByRegistrar), other.ID)
}

// ending takes services out of maintenances, and collects the result.
type ending struct {
	reason      string
	services    []*model.Service // as they are afterwards
	remaining   map[model.MaintenanceID]*model.Maintenance
	hasEndedAny bool
}

func newEnding(reason string) *ending {
	return &ending{reason: reason, services: []*model.Service{}, remaining: map[model.MaintenanceID]*model.Maintenance{}}
}

// end ends one maintenance for some services. isWhole says that it also ends for those that would match later.
func (e *ending) end(v View, w *Writes, m *model.Maintenance, services []*model.Service, isWhole bool) {
	for _, service := range services {
		e.release(v, w, service, func(other *model.Maintenance) bool { return other.ID == m.ID })
	}
	e.delete(v, w, m, services, isWhole)
}

// release takes a service out of those of its maintenances that end. Call it only once for a service.
func (e *ending) release(v View, w *Writes, service *model.Service, ends func(*model.Maintenance) bool) {
	all := state.MaintenancesOf(v, service)
	if slices.ContainsFunc(all, ends) {
		e.hasEndedAny = true
		service = writeCoverage(w, service, state.CoverageWithout(v, service, ends), e.reason)
	}
	e.services = append(e.services, service)
	if !service.Gone() && v.SeesService(service) {
		e.addRemaining(slices.DeleteFunc(all, ends)...)
	}
}

// delete deletes a standing maintenance that has ended as a whole, or for the one service that is its target. The state
// deletes any other maintenance with its last service.
func (e *ending) delete(v View, w *Writes, m *model.Maintenance, released []*model.Service, isWhole bool) {
	if m.IsStanding && (isWhole || m.Target.ServiceID != nil && len(released) > 0) {
		e.hasEndedAny = true
		state.DeleteMaintenance(v, w, m.ID, e.reason)
	}
}

func (e *ending) addRemaining(maintenances ...*model.Maintenance) {
	for _, maintenance := range maintenances {
		e.remaining[maintenance.ID] = maintenance
	}
}

func (e *ending) result(ctx context.Context, v View) (services []*model.Service, remaining []*model.Maintenance) {
	remaining = slices.AppendSeq([]*model.Maintenance{}, maps.Values(e.remaining))
	slices.SortFunc(remaining, state.CompareMaintenances)
	return shownServices(ctx, v, e.services), remaining
}
