package registry

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Recovery is the result of RecoverApp.
type Recovery struct {
	App      *model.App
	Jobs     []*model.VolumeJob // one for each node to which volumes are restored
	Revision int64
}

// RecoverApp gives up the replicas of an app on nodes that are not HEALTHY, and restores their volumes elsewhere. The
// replicas start again when the jobs have succeeded. A node that returns stops its replicas, and renames its
// volumes. CONFLICT: nothing is lost, or a volume has no backup; NO_CAPACITY: no other node fits.
func (r *Registry) RecoverApp(ctx context.Context, in model.RecoverAppInput) (*Recovery, error) {
	out := &Recovery{}
	var err error
	_, out.Revision, err = r.orderJob(ctx, in.Validate(), func(v View, w *Writes) (_ *model.VolumeJob, err error) {
		a, err := changeableApp(v, in.ID)
		if err != nil {
			return nil, err
		}
		groups := lostVolumes(v, a, !in.Empty)
		replicas := lostReplicas(v, a, groups)
		if len(groups)+len(replicas) == 0 {
			return nil, nothingLost(v, a)
		}
		if out.Jobs, err = r.recoverVolumes(v, w, groups, &in); err != nil {
			return nil, err
		}
		for _, s := range replicas {
			s = s.Clone()
			s.Replica = new(*s.Replica)
			s.Replica.Abandoned = true
			w.Service(s, "its app is recovered elsewhere")
			r.removeService(v, w, s.Clone(), "its app is recovered elsewhere")
		}
		out.App = a.Clone()
		r.order(w, out.App, "a recovery was requested")
		return nil, nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func nothingLost(v View, a *model.App) error {
	if isRecovering(v, a) {
		return model.Errorf(model.Conflict, "%s is being recovered already: see muster volume jobs", pathOf(a))
	}
	return model.Errorf(model.Conflict, "no replica or volume of %s is on a node that is UNHEALTHY or gone, so "+
		"there is nothing to recover. To return to a backup, stop the app and run muster volume restore", pathOf(a))
}

// lostVolumes returns sets with only their lost volumes in backedUp. Replicas that share a volume are in one set.
// together adds the volumes that were backed up together with a lost one.
func lostVolumes(v View, a *model.App, together bool) (groups []volumeSet) {
	for _, whole := range volumeSets(v, a) {
		set := whole
		set.backedUp = slices.DeleteFunc(slices.Clone(set.backedUp), func(name string) bool {
			if j := restoreOf(v, name); j != nil {
				n := v.NodeByUID(j.NodeUID)
				return n != nil && n.Status == model.Healthy
			}
			return whereLost(v, name) == ""
		})
		for _, name := range set.backedUp {
			for _, other := range backedUpWith(v, whole, name, "") {
				if together && !slices.Contains(set.backedUp, other.Name) {
					set.backedUp = append(set.backedUp, other.Name)
				}
			}
		}
		switch shares := len(volumeNames(set.release.Spec.Volumes)) > 0; {
		case len(set.backedUp) == 0:
		case shares && len(groups) > 0:
			groups[0].backedUp = append(groups[0].backedUp, set.backedUp...)
		default:
			groups = append(groups, set)
		}
	}
	return groups
}

// lostReplicas returns the replicas on silent nodes that belong to the app, or mount its lost volumes.
func lostReplicas(v View, a *model.App, groups []volumeSet) (replicas []*model.Service) {
	for other := range v.Apps() {
		for s := range v.ReplicasOf(other.ID) {
			i := v.AnyInstance(s.InstanceID)
			if s.Gone() || s.Replica.Abandoned {
				continue
			}
			uses := slices.ContainsFunc(groups, func(set volumeSet) bool {
				return slices.ContainsFunc(set.backedUp, func(name string) bool { return mounts(i, name) })
			})
			if n := v.NodeByUID(i.NodeUID); uses || other.ID == a.ID && (n == nil || n.Status != model.Healthy) {
				replicas = append(replicas, s)
			}
		}
	}
	return replicas
}

// recoverVolumes restores each group of volumes on a node that has room for its replica.
func (r *Registry) recoverVolumes(
	v View, w *Writes, groups []volumeSet, in *model.RecoverAppInput,
) ([]*model.VolumeJob, error) {
	jobs := []*model.VolumeJob{}
	if len(groups) == 0 {
		return jobs, nil
	}
	if in.Empty {
		next := model.VolumeJobIDOf(v.Meta().Sequences[model.VolumeJobSequence] + 1)
		for _, set := range groups {
			for _, name := range set.backedUp {
				r.replaceCopies(v, w, model.JobVolume{As: name, KeptAs: r.keptName(name, next)}, "")
			}
		}
		return jobs, nil
	}
	if in.Backup != "" && len(groups) > 1 {
		return nil, separateBackups()
	}
	placer := r.newPlacer(v, groups[0].app)
	for _, set := range groups {
		volumes, err := chooseBackups(v, set, in.Backup)
		if err := cmp.Or(err, r.checkTarget()); err != nil {
			return nil, err
		}
		n, err := placer.recoveryNode(v, set, in.NodeID)
		if err != nil {
			return nil, err
		}
		j := r.newJob(v, model.RestoreJob, n, len(jobs))
		j.AppID, j.Replica = set.app.ID, set.number
		j.Volumes = volumes
		jobs = append(jobs, j)
	}
	return jobs, r.restore(v, w, jobs...)
}

// chooseBackups returns the volumes of a set for a restore. id is a backup of any of them; empty: the newest.
func chooseBackups(v View, set volumeSet, id string) (volumes []model.JobVolume, err error) {
	for _, name := range set.backedUp {
		if len(backupsOf(v, name)) == 0 {
			return nil, model.Errorf(model.Conflict, "the server knows no backup of the volume %s: wait for its "+
				"node, search with muster volume list-backups %[1]s --scan, or start without the data with --empty",
				name)
		}
		o := model.JobVolume{Name: name, Backup: id, As: name}
		if id == "" {
			volumes = append(volumes, o)
		} else if hasBackup(v.VolumeRecord(name), id) {
			volumes = append(backedUpWith(v, set, name, id), o)
		}
	}
	switch len(volumes) {
	case len(set.backedUp):
		return volumes, nil
	case 0:
		return nil, model.Errorf(model.NotFound, "there is no backup %s: see muster volume list-backups %s",
			id, set.backedUp[0])
	}
	return nil, separateBackups()
}

func separateBackups() error {
	return model.InvalidField("backup", "several volumes are lost that were not backed up together; to choose their "+
		"backups, stop the app and run muster volume restore for each")
}

// recoveryNode returns a node for a replica whose lost volumes are restored there.
func (p *placer) recoveryNode(v View, set volumeSet, id *string) (*model.Node, error) {
	s, i, err := p.r.newReplica(v, set.release, set.number)
	if err != nil {
		return nil, err
	}
	restored := func(m model.VolumeMount) bool { return slices.Contains(set.backedUp, m.Name) }
	i.Volumes = slices.DeleteFunc(i.Volumes, restored) // where these were does not matter
	need := p.need(v, set.release, s, i)
	need.Mounts.Volumes = slices.Concat(need.Mounts.Volumes, set.backedUp)
	need.Mounts.Restoring = nil
	if id != nil {
		n, err := resticNode(v, id, nil)
		if err != nil {
			return nil, err
		}
		if need.Pinned != "" && need.Pinned != n.UID && i.PinnedNode != "" {
			return nil, model.InvalidField("nodeId", "the app may run on %s only", *set.release.Spec.NodeID)
		}
		need.Pinned = n.UID
	}
	refuse := need.Refuse
	need.Refuse = func(n *model.Node) string { return cmp.Or(refuse(n), renaming(v, n, set.backedUp), lacksRestic(n)) }
	verdict := p.choose(v, need, s)
	if verdict.Node == nil {
		advice := "add a node, or make room"
		if i.PinnedNode != "" {
			advice = "to let it leave its node, run muster deploy " + pathOf(p.app) + " --reset node first"
		}
		return nil, model.Errorf(model.NoCapacity, "no node fits %s (%s): %s",
			s.Name, refusalText(verdict, v.NodeByUID(need.Pinned)), advice)
	}
	p.note(set.number, verdict.Node.UID)
	return verdict.Node, nil
}
