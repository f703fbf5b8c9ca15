package versions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// PlanRemoval returns what Remove would do, or its error.
func (r *Area) PlanRemoval(ctx context.Context, in model.RemoveProjectInput) (*model.ProjectPlan, error) {
	if err := cmp.Or(core.RequireWholeCluster(ctx), checkRequest(in.Name, in.RequestID)); err != nil {
		return nil, err
	}
	plan := newPlan()
	if err := r.beginRemoval(r.core.View(), &Writes{}, in, plan); err != nil {
		return nil, err
	}
	return plan, nil
}

// Remove begins to remove the apps that were applied with a project. NOT_FOUND: the project is not applied.
func (r *Area) Remove(ctx context.Context, in model.RemoveProjectInput) (*model.ProjectPlan, int64, error) {
	if err := cmp.Or(core.RequireWholeCluster(ctx), checkRequest(in.Name, in.RequestID)); err != nil {
		return nil, 0, err
	}
	request := r.core.NewRequest(model.PrincipalOf(ctx), in.RequestID, []any{"removeProject", in})
	return r.commitOnce(ctx, request, func(v View, w *Writes, plan *model.ProjectPlan) error {
		return r.beginRemoval(v, w, in, plan)
	})
}

func notApplied(project string) error {
	return model.Errorf(model.NotFound, "there is no project %s that muster up has deployed: see muster project list",
		project)
}

func (r *Area) beginRemoval(v View, w *Writes, in model.RemoveProjectInput, plan *model.ProjectPlan) error {
	const reason = "the removal of its project was requested"
	if isCopy(v, in.Name) {
		return r.beginCopyRemoval(v, w, in.Name, plan, reason)
	}
	p := new(*projects.SettingsOf(v, in.Name))
	if p.Applied == nil {
		return notApplied(in.Name)
	}
	if err := volumes.CheckNoUndo(v, in.Name); err != nil {
		return err
	}
	applied := new(*p.Applied)
	plan.BaseVersion = applied.Version
	plan.Version = applied.Version
	members := projects.InOrder(projects.MembersOf(v, in.Name))
	for _, name := range existingVolumes(v, members, rememberedVolumes(applied)...) {
		why := whyKept(v, p, name)
		plan.Volumes = append(plan.Volumes, model.LeftVolume{Name: name, Deleted: in.Volumes && why == "", Reason: why})
		if in.Volumes && why != "" { // the plan promises to keep it, even if its other user ends meanwhile
			applied.Volumes = slices.DeleteFunc(slices.Clone(applied.Volumes), func(o string) bool { return o == name })
		}
	}
	if applied.Status == model.ProjectRemoved && !in.Volumes {
		return nil
	}
	if err := r.removeApps(v, w, members, plan, reason); err != nil {
		return err
	}
	for _, version := range core.VersionsOf(v, in.Name) {
		forgetVersion(v, w, version, reason)
	}
	remembered, err := readRemembered(v, in.Name)
	if err != nil {
		return err
	}
	remembered.addApps(v, members)
	if in.Volumes {
		if err := remembered.recordRestrictions(v, w, in.Name); err != nil {
			return err
		}
		plan.Warnings = append(plan.Warnings, remembered.forgetApps(&target{})...)
		warnOfKeptVariables(v, in.Name, plan)
	} else {
		plan.Warnings = append(plan.Warnings, warnOfDroppedPoints(v, in.Name)...)
	}
	plan.Jobs = r.removeJobs(v, w, in.Name, members)
	rememberNodes(applied, members)
	applied.FormerVersion = 0
	applied.UndoPoints, applied.UndoVersion, applied.Undo = nil, 0, nil
	applied.DeletesVolumes = in.Volumes
	applied.Status = model.ProjectRemoving
	applied.StatusReason = "removal was requested"
	p.Applied = applied
	plan.Changed = true
	return core.Projects.Put(w, p.Name, p, remembered.encode(), applied.StatusReason)
}

func (r *Area) removeApps(v View, w *Writes, apps []*model.App, plan *model.ProjectPlan, reason string) error {
	for _, a := range apps {
		if m := v.MoveOf(a); m != nil && m.Locks() {
			return volumes.BeingMoved(core.AppPath(a), m)
		}
		plan.Apps = append(plan.Apps, model.PlannedApp{Name: a.Name, Action: model.ActionRemove})
		if a.Desired != model.WantTerminated {
			next := a.Clone()
			next.Desired = model.WantTerminated
			r.uses.Apps.WriteChangedApp(w, next, reason)
		}
	}
	return nil
}

// finishRemoval writes a project whose apps are gone. If all its volumes were deleted too, it is forgotten.
func finishRemoval(v View, w *Writes, p model.Project, now time.Time) error {
	const reason = "its removal has completed"
	applied := new(*p.Applied)
	applied.Status = model.ProjectRemoved
	applied.StatusReason = ""
	applied.Volumes = existingVolumes(v, nil, applied.Volumes...)
	forgets := applied.DeletesVolumes && len(existingVolumes(v, nil, rememberedVolumes(applied)...)) == 0
	applied.DeletesVolumes = false
	p.Applied = applied
	if forgets {
		p.Applied = nil
		former := state.FormerProject{Source: applied.Source, Repository: checkoutOf(*applied).Repository, RemovedAt: now}
		if err := state.RecordFormerProject(v, w, p.Name, former); err != nil {
			return err
		}
	}
	if forgets && !p.Isolated && len(p.Allowed) == 0 && (!p.Closed || !projects.IsInUse(v, p.Name)) {
		core.Projects.Delete(v, w, p.Name, reason)
		return nil
	}
	return core.Projects.Put(w, p.Name, &p, projects.SealedOf(v, p.Name), reason)
}
