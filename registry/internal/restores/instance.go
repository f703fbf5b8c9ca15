package restores

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// InstanceRecovery is the result of RecoverInstance.
type InstanceRecovery struct {
	Instance *model.Instance
	Job      *model.VolumeJob // nil: the lost volumes start empty
	Warnings []model.Warning
	Revision int64
}

// RecoverInstance restores the lost volumes of a persistent instance, which then starts on their node unless it was
// stopped. If its own node returns first, the job fails and nothing changes, unless the input has chosen a backup or
// given up a volume. CONFLICT: nothing is lost, the node still serves, or a volume has no backup. NO_CAPACITY: no node
// fits.
func (r *Area) RecoverInstance(ctx context.Context, in model.RecoverInstanceInput) (*InstanceRecovery, error) {
	var out *InstanceRecovery
	refusal := r.checkInstanceRecovery(ctx, &in)
	_, revision, err := r.jobs.Order(ctx, refusal, func(v View, w *Writes) (_ *model.VolumeJob, err error) {
		out, err = r.BeginInstanceRecovery(v, w, &in)
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	out.Revision = revision
	if out.Job != nil {
		out.Warnings = append(out.Warnings, r.jobs.PassedOverWarnings(ctx, []*model.VolumeJob{out.Job})...)
	}
	return out, nil
}

func (r *Area) checkInstanceRecovery(ctx context.Context, in *model.RecoverInstanceInput) error {
	if err := in.Validate(); err != nil || in.EvenIfServing {
		return err
	}
	i, err := fleet.FindPersistent(r.View(), in.ID, "recovered")
	if err != nil {
		return err
	}
	return r.checkNotServing(ctx, nil, volumes.NamesOf(i.Volumes)...)
}

// BeginInstanceRecovery is RecoverInstance as a part of a mutation. It does not ask whether the node still serves.
func (r *Area) BeginInstanceRecovery(v View, w *Writes, in *model.RecoverInstanceInput) (*InstanceRecovery, error) {
	i, err := fleet.FindPersistent(v, in.ID, "recovered")
	if err != nil {
		return nil, err
	}
	lost, err := lostVolumesOf(v, i, in.AllowEmpty)
	if err != nil {
		return nil, err
	}
	chosen, err := chooseProjectBackups(v, lost, &model.RecoverProjectInput{Backup: in.Backup, AllowEmpty: true})
	if err != nil {
		return nil, err
	}
	out := &InstanceRecovery{Instance: i, Warnings: append(emptyWarnings(v, lost), instanceWarnings(v, i)...)}
	if len(chosen) > 0 {
		n, err := r.recoveryNodeOf(v, i, lost, in.NodeID)
		if err := cmp.Or(r.jobs.CheckTarget(), err); err != nil {
			return nil, err
		}
		for k := range chosen {
			chosen[k].StopsApps = in.Backup != "" || len(chosen) < len(lost) // also if its node returns
		}
		out.Job = r.jobs.New(v, model.RestoreJob, n, 0)
		out.Job.Volumes = chosen
		markProvisional(out.Job, !claims.StopsApps(out.Job))
		if err := r.jobs.EnqueueRestores(v, w, out.Job); err != nil {
			return nil, err
		}
	}
	for _, name := range lost {
		if len(backups.Of(v, name)) == 0 {
			r.jobs.GiveUp(v, w, name, backups.NextJobID(v, 0))
		}
	}
	return out, nil
}

// lostVolumesOf returns the volumes that the recovery of an instance replaces, or why it cannot begin.
func lostVolumesOf(v View, i *model.Instance, allowEmpty bool) ([]string, error) {
	if err := claims.Check(v, claims.Restore, claims.Instance(i)); err != nil {
		return nil, err
	}
	lost := lostNames(v, volumes.SetOfInstance(v, i), true)
	for _, name := range volumes.NamesOf(i.Volumes) {
		isOwn := slices.Contains(lost, name)
		switch {
		case !isOwn && volumes.WhereLost(v, name) != "":
			return nil, model.Errorf(model.Conflict, "instance %s shares the lost volume %s with an app, a job or an "+
				"older instance: recover that first", i.Name, name)
		case !isOwn, len(backups.Of(v, name)) > 0:
		case name == i.Root.Volume:
			return nil, model.Errorf(model.Conflict, "the server knows no backup of the root %s: wait for its node, "+
				"or search with muster volume list-backups %[1]s --scan", name)
		case !allowEmpty:
			return nil, model.Errorf(model.Conflict, "the server knows no backup of the volume %s: wait for its node, "+
				"search with muster volume list-backups %[1]s --scan, or do without it with --allow-empty", name)
		}
	}
	if len(lost) == 0 {
		return nil, model.Errorf(model.Conflict, "no volume of instance %s is lost, so there is nothing to recover. "+
			"To return to a backup, run muster volume restore %s --stop-apps", i.Name, i.Root.Volume)
	}
	return lost, nil
}

// recoveryNodeOf prefers the instance's own node, which may have lost only a disk.
func (r *Area) recoveryNodeOf(v View, i *model.Instance, lost []string, id *string) (*model.Node, error) {
	n, err := backups.ResticNode(v, id, func(n *model.Node) bool { return n.UID == i.NodeUID })
	if err != nil || n.UID == i.NodeUID {
		return n, err
	}
	arrival := fleet.Arrival{Volumes: lost, Refuse: backups.LacksRestic}
	if id != nil {
		arrival.Node = n.UID
	}
	return fleet.ChooseNewNode(r.fleet, v, i, arrival)
}

func instanceWarnings(v View, i *model.Instance) []model.Warning {
	n := v.NodeByUID(i.NodeUID)
	if n == nil || n.Status == model.Healthy || !claims.ShouldRun(i) {
		return nil
	}
	return append(volumes.InstancePathWarnings(i, "is not restored"), returnWarning(n, i.Name))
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
