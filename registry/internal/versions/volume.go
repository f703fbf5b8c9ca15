package versions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

func (c *change) checkExternalVolumes(v View) error {
	for _, name := range c.ExternalVolumes {
		if !volumes.Exists(v, name) {
			err := model.Errorf(model.NotFound, "there is no external volume %s: run muster volume create %[1]s", name)
			err.Field = "externalVolumes"
			return err
		}
	}
	return nil
}

// tryWithBackups is tryTarget that also refuses to let apps start without data that another cluster has backed up.
func (r *Area) tryWithBackups(ctx context.Context, t *target) (*model.ProjectPlan, error) {
	plan, err := r.tryTarget(ctx, t)
	if err != nil || t.rollbackOf > 0 {
		return plan, err
	}
	var names []string
	for _, a := range plan.Apps[:len(t.members)] {
		for _, o := range a.Plan.Volumes {
			if model.CheckName("volume", o.Volume) == nil { // neither a host path nor temporary
				names = append(names, o.Volume)
			}
		}
	}
	warnings, err := backups.CheckNewVolumes(ctx, r.core, names)
	if err != nil {
		return nil, err
	}
	t.warnings = append(t.warnings, warnings...)
	plan.Warnings = append(plan.Warnings, warnings...)
	return plan, nil
}

// recordVolumes notes the volumes that the members will create, and adds those of pruned apps to the plan.
// It also notes the node of the paths in place.
func (c *change) recordVolumes(v View, applied *model.AppliedProject) {
	if node := c.nodeOfPlaces(v); node != "" {
		applied.InPlaceNode = node
	}
	var mounted []string
	for _, m := range c.members {
		mounted = append(mounted, projects.VolumesOf(v, c.app(v, m))...)
	}
	c.warnOfFormerVolumes(v, mounted)
	created := slices.Clone(applied.Volumes)
	for _, name := range core.Sorted(mounted) {
		isNew := !volumes.Exists(v, name) || c.isRestored(v, name)
		if isNew && volumes.OtherOwner(v, c.Name, name) == "" {
			created = append(created, name)
		}
	}
	applied.Volumes = slices.DeleteFunc(core.Sorted(created), func(name string) bool {
		return slices.Contains(c.ExternalVolumes, name) || boundPath(applied, name) != ""
	})
	for _, name := range projects.ExistingVolumes(v, c.removed) {
		if !slices.Contains(mounted, name) {
			c.plan.Volumes = append(c.plan.Volumes, model.LeftVolume{Name: name})
		}
	}
}

// isRestored reports whether a volume is named after the project, and comes from a backup that no app has used yet.
func (c *change) isRestored(v View, name string) bool {
	o := core.ValueOrZero(v.VolumeRecord(name))
	if o.Declared || o.Owner != "" || !strings.HasPrefix(name, c.Name+".") {
		return false
	}
	j := claims.RestoreOf(v, name)
	awaitsRestore := j != nil && j.Kind == model.RestoreJob && len(volumes.HoldingNodes(v, name)) == 0
	return len(o.Backups) > 0 || awaitsRestore
}

// boundPath returns the local path for which a volume stands, or "".
func boundPath(applied *model.AppliedProject, volume string) string {
	if k := slices.IndexFunc(applied.Binds, func(b model.Bind) bool { return b.Volume == volume }); k >= 0 {
		return applied.Binds[k].Source
	}
	return ""
}

// whyKept returns why the removal of a project must not delete a volume, or "".
func whyKept(v View, p *model.Project, name string) string {
	if path := boundPath(p.Applied, name); path != "" {
		return "it has the live copy of " + path
	}
	if !slices.Contains(p.Applied.Volumes, name) {
		return "it is external, or the project has not created it"
	}
	if user := cmp.Or(otherUser(v, p.Name, name), volumes.OtherOwner(v, p.Name, name)); user != "" {
		return "it is shared with " + user
	}
	return ""
}

// otherUser returns an app, job or instance that mounts a volume and was not applied with a project, or "".
func otherUser(v View, project, name string) string {
	for u := range state.UsersOf(v, state.Volume, name) {
		switch a := u.App; {
		case u.Kind == state.JobUser:
			return "the job " + u.Job.Path()
		case a == nil:
		case a.Member != nil && strings.EqualFold(a.Project, project):
		case u.Kind == state.AppUser:
			return core.AppPath(a)
		case a.TargetRelease == 0 && u.Pins: // its only release has failed
			return core.AppPath(a)
		}
	}
	for _, n := range volumes.HoldingNodes(v, name) {
		for i := range volumes.UsersOf(v, n.UID, name) {
			if owner, app := core.OwnerOf(v, i); owner != project || app == "" {
				return string(i.ID)
			}
		}
	}
	return ""
}

// deleteVolumes orders the deletion of the volumes of a removal. It returns what is left to wait for, or "".
func (r *Area) deleteVolumes(ctx context.Context, p *model.Project) (awaited string) {
	ctx = model.WithPrincipal(ctx, model.Principal{Name: core.SystemActor.Name})
	names := p.Applied.DeletesOnly
	if p.Applied.DeletesVolumes {
		names = p.Applied.Volumes
	}
	for _, name := range names {
		v := r.core.View()
		if whyKept(v, p, name) != "" {
			continue
		}
		switch o, _, err := r.uses.Volumes.RemoveVolume(ctx, model.RemoveVolumeInput{Name: name}); {
		case model.CodeOf(err) == model.NotFound:
		case len(volumes.HoldingNodes(v, name)) > 1:
			awaited = fmt.Sprintf("several nodes have a volume %s: delete each with muster volume remove %[1]s "+
				"--node NODE. To keep them, run muster down without --volumes", name)
		case err != nil:
			awaited = err.Error() + ". To keep it, run muster down without --volumes"
		default:
			if n := v.NodeByUID(o.NodeUID); n != nil && n.Status == model.Healthy { // others delete it when they return
				awaited = cmp.Or(awaited, "the volume "+name+" is being deleted")
			}
		}
	}
	return awaited
}
