package fleet

import (
	"context"
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// PlanTermination returns the instances that TerminateInstances would terminate, and its risks. It changes nothing.
func (r *Area) PlanTermination(ctx context.Context, input model.TerminateInstancesInput) (*model.InstancePlan, error) {
	if err := input.Validate(); err != nil {
		return nil, err
	}
	var plan *model.InstancePlan
	err := r.Try(ctx, func(v View, w *Writes) (err error) {
		plan, _, err = r.terminateSelection(ctx, v, w, input)
		return err
	})
	return plan, err
}

// TerminateInstances terminates several instances in one commit, each as TerminateInstance does. If one of them is
// refused, it terminates none. CONFLICT: the termination has a risk that the input doesn't acknowledge.
func (r *Area) TerminateInstances(
	ctx context.Context, input model.TerminateInstancesInput,
) (*model.TerminateInstancesPayload, error) {
	if err := input.Validate(); err != nil {
		return nil, err
	}
	payload := &model.TerminateInstancesPayload{}
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		plan, terminated, err := r.terminateSelection(ctx, v, w, input)
		if err != nil {
			return err
		}
		base.RequireConsent(w, input.Acknowledge, func() []model.Warning { return plan.Warnings })
		payload.Instances = terminated
		return nil
	})
	if err != nil {
		return nil, err
	}
	payload.Revision = revision
	return payload, nil
}

// terminateSelection begins the termination of the selected instances, and returns their new records. The plan has all
// risks once the writes have been applied.
func (r *Area) terminateSelection(
	ctx context.Context, v View, w *Writes, input model.TerminateInstancesInput,
) (plan *model.InstancePlan, terminated []*model.Instance, err error) {
	v.Scope = state.ScopeOf(ctx)
	project, err := base.RequestedProject(ctx, input.Project)
	if err != nil {
		return nil, nil, err
	}
	plan = &model.InstancePlan{}
	if input.Selector != nil {
		plan.Instances = selectToTerminate(v, project, input.Selector)
		plan.Warnings = lastingInstanceRisks(plan.Instances)
	} else if plan.Instances, err = findStandalone(v, project, input.IDs); err != nil {
		return nil, nil, err
	}
	if err := admitTermination(v, plan.Instances...); err != nil {
		return nil, nil, err
	}
	terminated = []*model.Instance{}
	var leaving []*model.Service
	for _, instance := range plan.Instances {
		leaving = append(leaving, state.LiveServicesOf(v, instance.ID)...)
		terminated = append(terminated, r.BeginTermination(v, w, instance, "termination was requested"))
	}
	plan.Warnings = append(plan.Warnings, feedname.EmptiedRisks(v, leaving)...)
	r.Foresee(w, func(_ View, found []base.Finding) { plan.Warnings = append(plan.Warnings, base.WarningsOf(found)...) })
	return plan, terminated, nil
}

// findStandalone returns the instances with some ids or names, each instance once. CONFLICT: one has an owner.
func findStandalone(v View, project string, ids []model.InstanceID) (found []*model.Instance, err error) {
	isListed := map[model.InstanceID]bool{}
	for _, id := range ids {
		instance, err := base.ResolveInstance(v, base.InProject(project, id))
		if err != nil {
			return nil, err
		}
		if err := checkStandalone(v, instance); err != nil {
			return nil, err
		}
		if !isListed[instance.ID] {
			isListed[instance.ID] = true
			found = append(found, instance)
		}
	}
	return found, nil
}

// selectToTerminate returns the instances of a stored project that have the labels of a selector. It leaves out those
// that belong to an owner, are protected, are not adopted, or are already being terminated.
func selectToTerminate(v View, project string, selector model.Map) []*model.Instance {
	selected := []*model.Instance{}
	for instance := range state.InstancesWithLabels(v, selector) {
		isEnding := instance.Status == model.Terminating || instance.Status == model.Terminated
		if isEnding || instance.Protected || instance.Status == model.Unknown || checkStandalone(v, instance) != nil {
			continue
		}
		if instance.Project == project {
			selected = append(selected, instance)
		}
	}
	return selected
}

// lastingInstanceRisks returns a risk for each match of a selector that is not ephemeral. The caller has not named such
// an instance, and may not know that it shares the labels of a pool.
func lastingInstanceRisks(matches []*model.Instance) []model.Warning {
	risks := []model.Warning{}
	for _, instance := range matches {
		if instance.Ephemeral {
			continue
		}
		warning := model.Warning{
			Code:    model.WarnInstanceTerminated,
			Message: fmt.Sprintf("the instance %s (%s) is not ephemeral, and would be terminated", instance.Name, instance.ID),
			Avoid:   "use a narrower selector, or protect that instance",
		}
		risks = append(risks, warning.AsRisk(string(instance.ID)))
	}
	return base.SummarizeRisks(risks, "%d instances that are not ephemeral would be terminated",
		"use a narrower selector, or protect those instances")
}
