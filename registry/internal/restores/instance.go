package restores

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// RestoreInstance is RestoreVolume in place, for the root of a persistent instance and the volumes that only it uses.
// CONFLICT: it has no backup, or a volume is lost.
func (r *Area) RestoreInstance(ctx context.Context, in model.RestoreInstanceInput) (*model.VolumeJob, int64, error) {
	return r.jobs.Order(ctx, in.Validate(), func(v View, w *Writes) (*model.VolumeJob, error) {
		i, err := fleet.FindPersistent(v, in.ID, "restored")
		if err != nil {
			return nil, err
		}
		if err := cmp.Or(claims.Check(v, claims.Restore, claims.Instance(i)), r.jobs.CheckTarget()); err != nil {
			return nil, err
		}
		own := slices.DeleteFunc(volumes.NamesOf(i.Volumes), func(name string) bool { return volumes.IsShared(v, name) })
		for _, name := range own {
			if where := volumes.WhereLost(v, name); where != "" {
				return nil, model.Errorf(model.Conflict, "the volume %s %s: run muster instance recover %s", name, where, i.Name)
			}
		}
		if in.Backup == "" && len(backups.Of(v, i.Root.Volume)) == 0 {
			return nil, model.Errorf(model.Conflict, "instance %s has no backup: see muster volume list-backups %s",
				i.Name, i.Root.Volume)
		}
		restore := model.RestoreVolumeInput{Name: i.Root.Volume, Backup: in.Backup, StopApps: true}
		return r.enqueueRestore(v, w, restore, volumes.Set{BackedUp: own})
	})
}

// unrestoredWarnings names the volumes that keep their data when a job replaces the root of their instance. It omits
// the volumes that the request excludes.
func unrestoredWarnings(v View, j *model.VolumeJob) (warnings []model.Warning) {
	root := j.Volumes[0]
	i := volumes.InstanceOf(v, root.As)
	if i == nil || i.Root.Volume != root.As {
		return nil
	}
	for _, name := range volumes.NamesOf(i.Volumes) {
		reason := "it was attached later, or is not in that backup"
		path := i.Volumes[slices.IndexFunc(i.Volumes, func(m model.VolumeMount) bool { return m.Name == name })].Path
		advice := fmt.Sprintf("stop %s, and run muster instance update %[1]s --remove-volume %s; add --volume NAME:%s "+
			"if another volume was there at the time of the backup", i.Name, name, path)
		original := volumeAt(v, root.Name, path)
		switch {
		case slices.Contains(claims.ReplacedNames(j), name):
			continue
		case volumes.IsShared(v, name):
			reason, advice = "it is shared", "run muster volume restore "+name+" --alone --stop-apps afterwards"
		case root.Name != root.As && original != "":
			reason = "only the root is restored"
			advice = "run muster volume restore " + original + " --as " + name + " --stop-apps afterwards"
		case root.Name == root.As && len(backedUpWith(v, volumes.SingleSet(name), root.Name, root.Backup)) > 0:
			continue
		}
		warnings = append(warnings, model.Warning{
			Code:        model.WarnVolumeNotRestored,
			Message:     "the volume " + name + " of " + i.Name + " keeps its present data, because " + reason,
			Avoid:       advice,
			Acknowledge: "do nothing",
		})
	}
	return warnings
}

// volumeAt returns the volume that was last mounted at a path of a root, or "".
func volumeAt(v View, root, path string) string {
	_, mounts := volumes.RootMounts(v, root)
	for _, m := range mounts {
		if m.Path == path {
			return m.Name
		}
	}
	return ""
}

// InstanceRecovery is the result of RecoverInstance.
type InstanceRecovery struct {
	Instance *model.Instance
	Job      *model.VolumeJob // nil: the lost volumes start empty
	Warnings []model.Warning
	Revision int64
}

// RecoverInstance restores the lost volumes of a persistent instance, which then starts on their node unless it was
// stopped. If its own node returns first, the job fails and nothing changes, unless the input has chosen a backup.
// CONFLICT: nothing is lost, the node still serves, or a volume has no backup. NO_CAPACITY: no node fits.
func (r *Area) RecoverInstance(ctx context.Context, in model.RecoverInstanceInput) (*InstanceRecovery, error) {
	c := choices{backup: in.Backup, node: in.NodeID, allowEmpty: in.AllowEmpty, evenIfServing: in.EvenIfServing}
	begun, err := r.orderRecovery(ctx, in.Validate(), c, func(v View) (workload, error) {
		return selectInstance(v, in.ID)
	})
	if err != nil {
		return nil, err
	}
	out := &InstanceRecovery{Instance: begun.workload.instance, Warnings: begun.Warnings, Revision: begun.Revision}
	if len(begun.Jobs) > 0 {
		out.Job = begun.Jobs[0]
	}
	return out, nil
}

// selectInstance returns the lost volumes of a persistent instance, also beside a refusal.
func selectInstance(v View, id model.InstanceID) (workload, error) {
	i, err := fleet.FindPersistent(v, id, "recovered")
	if err != nil {
		return workload{}, err
	}
	lost := lostNames(v, volumes.SetOfInstance(v, i), true)
	o := workload{instance: i, losses: []loss{{instance: i, names: lost}}}
	o.emptyCommand = "muster instance recover " + i.Name + " --allow-empty"
	if err := claims.Check(v, claims.Restore, claims.Instance(i)); err != nil {
		return o, err
	}
	for _, name := range volumes.NamesOf(i.Volumes) {
		if !slices.Contains(lost, name) && volumes.WhereLost(v, name) != "" {
			return o, model.Errorf(model.Conflict, "instance %s shares the lost volume %s with an app, a job or an "+
				"older instance: recover that first", i.Name, name)
		}
	}
	if len(lost) == 0 {
		return o, model.Errorf(model.Conflict, "no volume of instance %s is lost, so there is nothing to recover. "+
			"To return to a backup, run muster instance restore %[1]s", i.Name)
	}
	return o, nil
}

// checkInstances refuses a new job that would give a root to a project, or take volumes to a node on which their
// persistent instance cannot run.
func (r *Area) checkInstances(v View, j *model.VolumeJob) error {
	arrival := fleet.Arrival{Node: j.NodeUID, Refuse: func(*model.Node) string { return "" }}
	for _, o := range j.Volumes {
		arrival.Volumes = append(arrival.Volumes, o.As)
		if !volumes.IsRoot(v, o.Name) {
			continue
		}
		if err := volumes.CheckNoProjectHas(v, o.As); err != nil {
			return err
		}
	}
	for _, i := range state.PersistentUsers(v, arrival.Volumes...) {
		if err := fleet.CheckArrival(r.fleet, v, i, arrival); err != nil {
			return err
		}
	}
	return nil
}
