package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/discovery"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/volumes"
	"github.com/muster-cloud/muster/registry/scheduler"
)

// VerifyVolumeBackup restores the newest backup of a volume into a temporary one. For a volume of an app, an isolated
// replica must then pass its checks with the data. NO_CAPACITY: no node has room for it.
func (r *Area) VerifyVolumeBackup(ctx context.Context, name string) (*model.VolumeJob, int64, error) {
	return r.orderJob(ctx, model.CheckName("name", name), func(v View, w *Writes) (*model.VolumeJob, error) {
		return r.verify(v, w, volumes.SetOf(v, name))
	})
}

// verify enqueues the verification of a set, if possible on another node than that of its volumes.
func (r *Area) verify(v View, w *Writes, set volumes.Set) (*model.VolumeJob, error) {
	if err := r.checkTarget(); err != nil {
		return nil, err
	}
	set = checkingReplica(v, set)
	elsewhere := func(n *model.Node) bool { return !n.HasVolume(set.Mounted[0]) }
	n, err := resticNode(v, nil, elsewhere)
	if err == nil && set.App != nil {
		n, err = r.checkNode(v, set, elsewhere)
	}
	if err != nil {
		return nil, err
	}
	j := r.newJob(v, model.VerifyJob, n, 0)
	if set.App != nil {
		j.AppID, j.Replica = set.App.ID, set.Number
	}
	for k, name := range set.Mounted {
		j.Volumes = append(j.Volumes, model.JobVolume{Name: name, Temporary: volumes.TemporaryName(v, j, k)})
	}
	return r.enqueue(v, w, j), nil
}

// checkingReplica replaces the set of a one-shot, which has no checks to pass, by that of another app with all of its
// volumes. If there is none, the volumes are only restored.
func checkingReplica(v View, set volumes.Set) volumes.Set {
	if set.App == nil || !isOneShot(set.App) {
		return set
	}
	for _, other := range groupAround(v, set) {
		lacks := func(name string) bool { return !slices.Contains(other.Mounted, name) }
		if !isOneShot(other.App) && !slices.ContainsFunc(set.Mounted, lacks) {
			return other
		}
	}
	return volumes.Set{Mounted: set.Mounted, BackedUp: set.BackedUp}
}

func isOneShot(a *model.App) bool { return a.HasCompleted() || a.Member != nil && a.Member.OneShot }

// checkNode returns a node with room for the isolated replica of a set.
func (r *Area) checkNode(v View, set volumes.Set, preferred func(*model.Node) bool) (*model.Node, error) {
	s, i, err := r.isolatedReplica(v, set, &model.VolumeJob{})
	if err != nil {
		return nil, err
	}
	ask := fleet.NeedOf(v, i, s)
	refuse := ask.Refuse
	ask.Refuse = func(n *model.Node) string { return cmp.Or(refuse(n), lacksRestic(n)) }
	for c := range r.fleet.EmptiestNodes(v, ask.Pinned) {
		if at := ask; preferred(c.Node) {
			at.Pinned = c.Node.UID
			if n := scheduler.Choose(at, r.fleet.EmptiestNodes(v, at.Pinned), r.Opts.Scheduler); n != nil {
				return n, nil
			}
		}
	}
	verdict := r.fleet.ChooseNode(v, ask)
	if verdict.Node == nil {
		return nil, model.Errorf(model.NoCapacity, "no node has room to test the backup: %s",
			apps.RefusalText(verdict, v.NodeByUID(ask.Pinned)))
	}
	return verdict.Node, nil
}

// isolatedReplica returns a copy of a replica that has the temporary volumes of a job, and can affect nothing else: it
// has no network, no entries and no writable host directory.
func (r *Area) isolatedReplica(
	v View, set volumes.Set, j *model.VolumeJob,
) (*model.Service, *model.Instance, error) {
	s, i, err := r.apps.NewReplica(v, set.Release, set.Number)
	if err != nil {
		return nil, nil, err
	}
	s.Name, i.Name = set.App.Name+"-verify", set.App.Name+"-verify"
	s.Replica, s.Publish, s.RequireReachable, s.DrainFor = nil, nil, false, 0
	s.Runtime.Ports = nil
	s.RegisterWhenStable, s.Restart = []model.RegistrationSpec{}, model.RestartPolicy{When: model.RestartNever}
	s.Restart = s.Restart.WithDefaults()
	s.Checks = slices.DeleteFunc(s.Checks, func(c model.Check) bool { return c.Kind == model.TTLCheck })
	i.Isolated, i.Lease, i.Labels = true, 0, model.Map{}
	var mounts []model.VolumeMount
	for _, m := range i.Volumes {
		k := slices.IndexFunc(j.Volumes, func(o model.JobVolume) bool { return o.Name == m.Name })
		if m.Name == "" {
			m.ReadOnly = true
		} else if k >= 0 {
			m.Name = j.Volumes[k].Temporary
		} else {
			continue
		}
		mounts = append(mounts, m)
	}
	i.Volumes = mounts
	return s, i, nil
}

// startChecks launches the isolated replica of a job, which must be a copy, after its backups were downloaded.
func (r *Area) startChecks(v View, w *Writes, j *model.VolumeJob) {
	var sets []volumes.Set
	if a := v.App(j.AppID); a != nil {
		sets = volumes.SetsOf(v, a)
	}
	if len(sets) < max(j.Replica, 1) {
		r.endJob(v, w, j, "")
		return
	}
	s, i, err := r.isolatedReplica(v, sets[j.Replica-1], j)
	if err == nil {
		i.PinnedNode = j.NodeUID
		if verdict := r.fleet.PlaceInstance(v, i, s); verdict.Node == nil {
			err = fmt.Errorf("%s", apps.RefusalText(verdict, v.NodeByUID(j.NodeUID)))
		}
	}
	if err == nil {
		err = r.fleet.AttachService(v, s, i)
	}
	if err != nil {
		r.endJob(v, w, j, "the backup was restored, but the app could not be started with it: "+err.Error())
		return
	}
	w.Assign(i, "launched to verify a backup")
	w.AssignService(s, "deployed to verify a backup")
	j.Task, j.Service, j.StatusReason = "", s.ID, "running the checks of the app in "+string(i.ID)
	w.VolumeJob(j, j.StatusReason)
}

// missedBackup returns why a verification fails that has not found the newest backup, or "". restic leaves out a
// snapshot that it cannot read, and an older one must not pass in its place.
func missedBackup(v View, j *model.VolumeJob, result *model.VolumeTaskResult) string {
	for _, found := range result.Volumes {
		o := v.VolumeRecord(found.Name)
		if j.Kind != model.VerifyJob || o == nil || len(o.Backups) == 0 {
			continue
		}
		newest := o.Backups[0]
		if !slices.ContainsFunc(found.Backups, func(b model.VolumeBackup) bool { return b.ID == newest.ID }) {
			return fmt.Sprintf("backup %s of %s is missing or damaged", newest.ID, found.Name)
		}
	}
	return ""
}

// longestSteady limits how long the isolated replica has to stay healthy.
const longestSteady = 5 * time.Second

// judgeChecks returns whether the isolated replica of a job has passed or failed its checks, and why it has failed.
func (r *Area) judgeChecks(ctx context.Context, v View, j *model.VolumeJob) (decided bool, reason string) {
	a, s := v.App(j.AppID), v.Service(j.Service)
	if a == nil || s == nil || core.IsEnding(s, v.AnyInstance(s.InstanceID)) {
		return true, "its app or its instance was removed"
	}
	replica := s.Clone()
	replica.Replica = &model.Replica{Number: 1}
	var steady, late bool
	r.apps.Stopwatches.Observe(model.AppID(j.ID), func(l *core.Laps) {
		steady = discovery.WhyUnhealthy(v, s) == "" &&
			l.Elapsed(string(s.ID), apps.HealthySince(s), min(s.StableFor, longestSteady))
		late = l.Elapsed(j.ID, j.CreatedAt, a.Rollout.Deadline)
	})
	reason = apps.ReplicaFailure(replica, v.AnyInstance(s.InstanceID))
	switch {
	case reason == "" && steady:
		return true, ""
	case reason == "" && late:
		reason = fmt.Sprintf("it was not healthy within %s: %s", a.Rollout.Deadline, apps.WhyNotReady(v, replica))
		const most = 400
		if printed := model.Storable(r.apps.LastOutputOf(ctx, s), most); printed != "" {
			reason += "; it printed: " + strings.ReplaceAll(strings.TrimSpace(printed), "\n", " | ")
		}
	case reason == "":
		return false, ""
	}
	reason = core.HideOutput(v, reason, v.AnyInstance(s.InstanceID))
	return true, "the app does not run with the restored data: " + reason
}

// noteVerification records how a verification has ended, and removes its replica.
func (r *Area) noteVerification(v View, w *Writes, j *model.VolumeJob) {
	r.apps.Stopwatches.Observe(model.AppID(j.ID), func(*core.Laps) {})
	if s := v.Service(j.Service); s != nil {
		r.fleet.BeginRemoval(v, w, s, "the verification has ended")
	}
	if strings.HasPrefix(j.StatusReason, cancelledBy) && verifiedBefore(v, j) {
		return
	}
	for _, o := range j.Volumes {
		test := &model.Verification{
			Restorable: j.Status == model.JobSucceeded, Backup: o.Backup, DataAt: o.DataAt, At: *j.EndedAt,
			Took: max(j.EndedAt.Sub(*cmp.Or(j.StartedAt, j.EndedAt)), 0), Reason: j.StatusReason,
		}
		test.Checked = test.Restorable && j.Service != ""
		volumes.ChangeRecord(v, w, o.Name, "a verification has "+string(j.Status), func(record *model.VolumeRecord) {
			if record.Verification = test; test.Restorable {
				record.Verified = o.Backup
			}
		})
	}
}

// verifiedBefore reports whether a job's first volume has the result of an earlier verification. Without one, the
// schedule would repeat a cancelled job at once.
func verifiedBefore(v View, j *model.VolumeJob) bool {
	o := v.VolumeRecord(j.Volumes[0].Name)
	return o != nil && o.Verification != nil
}
