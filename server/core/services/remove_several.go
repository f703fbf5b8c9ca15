package services

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// PlanRemoval returns the services that RemoveServices would remove, and its risks. It changes nothing.
func (r *Area) PlanRemoval(ctx context.Context, input model.RemoveServicesInput) (*model.ServicePlan, error) {
	if err := input.Validate(); err != nil {
		return nil, err
	}
	return planRemoval(ctx, r.View(), input)
}

// RemoveServices removes several services in one commit, each as RemoveService does. If one of them is refused, it
// removes none. CONFLICT: the removal has a risk that the input doesn't acknowledge.
func (r *Area) RemoveServices(
	ctx context.Context, input model.RemoveServicesInput,
) (*model.RemoveServicesPayload, error) {
	if err := input.Validate(); err != nil {
		return nil, err
	}
	var removed []*model.Service
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		plan, err := planRemoval(ctx, v, input)
		if err != nil {
			return err
		}
		if err := model.RefuseRisks(plan.Warnings, input.Acknowledge); err != nil {
			return err
		}
		v.Scope = state.ScopeOf(ctx)
		removed = r.removeEach(v, w, plan.Services)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &model.RemoveServicesPayload{Services: removed, Revision: revision}, nil
}

// removeEach begins the removal of some services, and returns their new records in the same order.
//
// The services that own their instances come last. Terminating an instance changes its other services, and a later
// write of one of those would undo that change.
func (r *Area) removeEach(v View, w *Writes, services []*model.Service) []*model.Service {
	removed := slices.Clone(services)
	for _, ownsInstance := range []bool{false, true} {
		for k, service := range services {
			switch {
			case service.OwnsInstance != ownsInstance:
			case service.LeftOutage:
				removed[k] = endOutage(w, service, "the outage of its name was dismissed")
			default:
				removed[k] = r.BeginRemoval(v, w, service, "removal was requested")
			}
		}
	}
	return removed
}

// planRemoval selects the services of a removal, runs its checks, and finds its risks.
func planRemoval(ctx context.Context, v View, input model.RemoveServicesInput) (*model.ServicePlan, error) {
	v.Scope = state.ScopeOf(ctx)
	project, err := base.RequestedProject(ctx, input.Project)
	if err != nil {
		return nil, err
	}
	services, err := findEach(input.IDs, func(id model.ServiceID) (*model.Service, error) {
		return findToRemove(ctx, v, base.InProject(project, id))
	})
	if err != nil {
		return nil, err
	}
	if input.Selector != nil {
		services = append(selectToChange(ctx, v, input.Selector), selectLostLeases(ctx, v, input.Selector)...)
		services = slices.DeleteFunc(services, func(s *model.Service) bool { return state.StoredProjectOf(v, s) != project })
	}
	var leaving []*model.Service
	risks := []model.Warning{}
	for _, service := range services {
		if service.LeftOutage {
			continue
		}
		if err := admitRemoval(ctx, v, service); err != nil {
			return nil, err
		}
		leaving = append(leaving, service)
		if service.OwnsInstance && service.Status != model.ServiceRemoving {
			risks = append(risks, terminationRisk(service))
			leaving = append(leaving, state.LiveServicesOf(v, service.InstanceID)...)
		}
	}
	risks = base.SummarizeRisks(risks, "%d instances would be terminated with their services",
		"leave those services out, or stop them instead")
	return &model.ServicePlan{Services: services, Warnings: append(risks, feedname.EmptiedRisks(v, leaving)...)}, nil
}

// findToRemove returns the service or the lost lease with an id or name.
func findToRemove(ctx context.Context, v View, id model.ServiceID) (*model.Service, error) {
	lease, err := findLostLease(ctx, v, id)
	if err != nil {
		return nil, err
	}
	if lease != nil {
		return lease, requireRightToDismiss(ctx, lease)
	}
	return findServiceToChange(ctx, v, id)
}

func terminationRisk(service *model.Service) model.Warning {
	warning := model.Warning{
		Code: model.WarnInstanceTerminated,
		Message: fmt.Sprintf("the instance %s would be terminated with its service %s (%s)",
			service.InstanceID, service.Name, service.ID),
		Avoid: "leave that service out, or stop it instead",
	}
	return warning.AsRisk(string(service.InstanceID))
}
