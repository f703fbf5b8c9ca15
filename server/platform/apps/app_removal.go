package apps

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// RemoveApp removes all replicas, and then the app with its releases. Volumes stay. It returns the errors of
// hosts.ReviewRemoval.
func (r *Area) RemoveApp(
	ctx context.Context, id model.AppID, acknowledge []string,
) (*model.App, *model.AppPlan, int64, error) {
	if err := model.CheckAcknowledge(acknowledge); err != nil {
		return nil, nil, 0, err
	}
	plan := &model.AppPlan{}
	if a := r.App(state.ScopeOf(ctx), id); a != nil && a.Desired == model.WantTerminated {
		return a, plan, a.Revision, nil
	}
	a, revision, err := r.changeApp(ctx, id, func(v View, w *Writes, a *model.App) (_ string, err error) {
		if plan, err = planRemoval(v, a); err != nil {
			return "", err
		}
		a.Desired = model.WantTerminated
		base.RequireConsent(w, acknowledge, func() []model.Warning { return plan.Warnings })
		return "removal was requested", nil
	})
	return a, plan, revision, err
}

// PlanAppRemoval returns what RemoveApp would do, or its error.
func (r *Area) PlanAppRemoval(ctx context.Context, id model.AppID) (*model.AppPlan, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	v := r.ViewFor(ctx)
	if a := base.FindApp(v, id); a != nil && a.Desired == model.WantTerminated {
		return &model.AppPlan{}, nil
	}
	a, err := ChangeableApp(v, id)
	if err != nil {
		return nil, err
	}
	return planRemoval(v, a)
}

func planRemoval(v View, a *model.App) (*model.AppPlan, error) {
	warnings, err := hosts.ReviewRemoval(v, a)
	if err != nil {
		return nil, err
	}
	plan := &model.AppPlan{Warnings: warnings}
	for s := range v.ReplicasOf(a.ID) {
		if n := v.NodeByUID(state.NodeOf(v.AnyInstance(s.InstanceID))); n != nil && !s.Gone() {
			plan.Placements = append(plan.Placements, model.Placement{Replica: s.Name, Action: model.RemoveReplica, Node: n.ID})
		}
	}
	return plan, nil
}
