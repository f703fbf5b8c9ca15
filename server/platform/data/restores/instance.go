package restores

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/resources/volumes"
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
		own := slices.DeleteFunc(volumes.NamesOf(i.Volumes), func(name string) bool { return volumes.IsSharedBy(v, i, name) })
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
		restore.IfSameInstance = in.IfSameInstance
		if in.Backup == "" && backups.CheckUnambiguous(v, i.Root.Volume) != nil { // the instance was rebuilt
			restore.Backup = newestBackupOfPresent(v, i.Root.Volume)
		}
		return r.enqueueRestore(v, w, restore, volumes.Set{BackedUp: own})
	})
}

// newestBackupOfPresent returns the id of the newest backup that is not of an earlier volume with the same name, or "".
func newestBackupOfPresent(v View, name string) string {
	if complete := newestCompleteBackup(v, name); complete != "" {
		return complete
	}
	return base.ValueOrZero(backups.BackupForCopy(v, name, "", nil)).ID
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
	return selectInstanceBeside(v, i, nil)
}

// selectInstanceBeside selects the lost volumes of a persistent instance for a job that also restores some others.
func selectInstanceBeside(v View, i *model.Instance, others []string) (workload, error) {
	o := selectInstances(v, i)
	lost := o.volumeNames()
	o.emptyCommand = "muster instance recover " + i.Name + " --allow-empty"
	if err := claims.Check(v, claims.Restore, claims.Instance(i)); err != nil {
		return o, err
	}
	for _, name := range volumes.NamesOf(i.Volumes) {
		if !slices.Contains(lost, name) && !slices.Contains(others, name) && volumes.WhereLost(v, name) != "" {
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
// persistent instance cannot run, or would admit the ssh keys of another.
func (r *Area) checkInstances(v View, j *model.VolumeJob) error {
	arrival := fleet.Arrival{Node: j.NodeUID, Refuse: func(*model.Node) string { return "" }}
	for _, o := range j.Volumes {
		arrival.Volumes = append(arrival.Volumes, o.As)
		if err := checkKeysReplaced(v, j, o); err != nil {
			return err
		}
		if !volumes.IsRoot(v, o.Name) {
			continue
		}
		if err := volumes.CheckNoProjectHas(v, o.As); err != nil {
			return err
		}
	}
	for _, i := range state.PersistentUsers(v, arrival.Volumes...) {
		if err := r.fleet.CheckArrival(v, i, arrival); err != nil {
			return err
		}
	}
	return nil
}

// checkKeysReplaced refuses to restore another instance's volume on a node whose agent would leave the ssh keys in it.
func checkKeysReplaced(v View, j *model.VolumeJob, volume model.JobVolume) error {
	i := volumes.InstanceOf(v, volume.As)
	if i == nil || j.Kind != model.RestoreJob {
		return nil
	}
	if reason := volumes.WhyKeysStayAfterRestore(v, v.NodeByUID(j.NodeUID), i, volume); reason != "" {
		return model.Errorf(model.Conflict, "node %s: %s", j.Node, reason)
	}
	return nil
}
