package services

import (
	"context"
	"maps"
	"slices"
	"time"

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
		v.Scope = state.ScopeOf(ctx)
		services, err := servicesToEnd(ctx, v, in)
		if err != nil {
			return err
		}
		ending := newEnding(endedOnRequest)
		for _, service := range services {
			ending.apply(v, w, service, func(m *model.Maintenance) bool { return m.ID == in.ID })
		}
		result = &model.EndMaintenancePayload{Services: ending.services, Remaining: ending.sortedRemaining()}
		return nil
	})
	if err != nil {
		return nil, err
	}
	result.Revision = revision
	return result, nil
}

// servicesToEnd returns the services for which an input ends its maintenance.
func servicesToEnd(ctx context.Context, v View, in model.EndMaintenanceInput) ([]*model.Service, error) {
	notFound := model.Errorf(model.NotFound, "there is no maintenance %q: see muster maintenance list", in.ID)
	maintenance := state.Maintenance(v, in.ID)
	if maintenance == nil {
		return nil, notFound
	}
	own, _ := coveredToChange(ctx, v, maintenance)
	switch principal := model.PrincipalOf(ctx); {
	case principal.Role == model.Registrar && maintenance.Target.Registrar != principal.Key:
		return nil, refuseRegistrar(principal, "end only a maintenance that it has set")
	case len(own) == 0 && coversVisibleService(v, maintenance):
		return nil, requireRoleForExternal(ctx)
	case len(own) == 0:
		return nil, notFound
	case in.ServiceIDs == nil:
		return own, nil
	}
	covered := map[model.ServiceID]*model.Service{}
	for _, service := range own {
		covered[service.ID] = service
	}
	return findEach(in.ServiceIDs, func(given model.ServiceID) (*model.Service, error) {
		if service := covered[given]; service != nil { // it may be a removed lease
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
func endTargets(v View, w *Writes, targets []maintenanceTarget, result *model.SetMaintenancePayload) error {
	ending := newEnding(endedOnRequest)
	var staysOut *model.Service
	for _, target := range targets {
		for _, service := range target.services {
			ending.apply(v, w, service, target.changes)
		}
		for _, service := range target.matched {
			others := slices.DeleteFunc(state.MaintenancesOf(v, service), target.changes)
			ending.addRemaining(others)
			if staysOut == nil && len(others) > 0 {
				staysOut = service
			}
		}
	}
	if !ending.hasEndedAny && staysOut != nil {
		return nothingEndedError(staysOut, state.MaintenancesOf(v, staysOut)[0])
	}
	result.Services, result.Remaining = ending.services, ending.sortedRemaining()
	return nil
}

func nothingEndedError(service *model.Service, other *model.Maintenance) error {
	return model.Errorf(model.Conflict,
		"this target has no maintenance, but %s (%s) is in %s: end that with muster maintenance end %s",
		service.Name, service.ID, phrase.MaintenanceName(other.ID, other.Target, other.ByRegistrar), other.ID)
}

// EndDueMaintenances ends each maintenance whose time is over. It has to be called regularly.
func (r *Area) EndDueMaintenances(ctx context.Context) {
	r.CommitStep(ctx, "end the maintenance of services", func(v View, w *Writes) error {
		now := r.Opts.Now()
		isOver := func(m *model.Maintenance) bool { return m.IsOver(now) }
		var candidates []*model.Service
		for maintenance := range state.TimedMaintenances(v) {
			if !isOver(maintenance) {
				break
			}
			candidates = slices.AppendSeq(candidates, state.CoveredServices(v, maintenance.ID, ""))
		}
		ending, isDone := newEnding("the time of its maintenance is over"), map[model.ServiceID]bool{}
		for _, service := range candidates {
			if !isDone[service.ID] {
				isDone[service.ID] = true
				ending.apply(v, w, service, isOver)
			}
		}
		return nil
	})
}

// ending takes services out of maintenances, and collects the result.
type ending struct {
	reason      string
	services    []*model.Service // as they are afterwards, without removed leases
	remaining   map[model.MaintenanceID]*model.Maintenance
	hasEndedAny bool
}

func newEnding(reason string) *ending {
	return &ending{reason: reason, services: []*model.Service{}, remaining: map[model.MaintenanceID]*model.Maintenance{}}
}

// apply takes a service out of those of its maintenances that end. Call it only once for a service.
func (e *ending) apply(v View, w *Writes, service *model.Service, ends func(*model.Maintenance) bool) {
	all := state.MaintenancesOf(v, service)
	if slices.ContainsFunc(all, ends) {
		e.hasEndedAny = true
		all = slices.DeleteFunc(all, ends)
		service = writeCoverage(w, service, all, time.Time{}, e.reason)
	}
	if !service.Gone() {
		e.services = append(e.services, service)
		e.addRemaining(all)
	}
}

func (e *ending) addRemaining(maintenances []*model.Maintenance) {
	for _, maintenance := range maintenances {
		e.remaining[maintenance.ID] = maintenance
	}
}

func (e *ending) sortedRemaining() []*model.Maintenance {
	return append([]*model.Maintenance{}, slices.SortedFunc(maps.Values(e.remaining), compareNumbers)...)
}
