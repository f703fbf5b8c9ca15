package restores

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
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
			"To return to a backup, run muster volume restore %s --stop-apps", i.Name, i.Root.Volume)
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
