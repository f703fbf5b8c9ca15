package registry

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// VolumeJob returns a job, or nil. A key that is limited to some nodes sees none.
func (s Seen) VolumeJob(id string) *muster.VolumeJob {
	if v := s.view(); v.Scope.All() {
		return v.VolumeJob(id)
	}
	return nil
}

// VolumeJobs returns a page of the jobs, oldest first.
func (s Seen) VolumeJobs(page muster.PageInput) (*muster.VolumeJobConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := parseEdge(page.After,
		func(key string) bool { return key == muster.VolumeJobIDOf(state.SequenceNumber(key)) })
	if err != nil {
		return nil, err
	}
	v := s.view()
	all := state.Where(v.VolumeJobs(), func(*muster.VolumeJob) bool { return v.Scope.All() })
	past := func(j *muster.VolumeJob) bool { return state.SequenceNumber(j.ID) > state.SequenceNumber(after) }
	jobs, info := take(state.Where(all, past), limit, after, func(j *muster.VolumeJob) string { return j.ID })
	c := &muster.VolumeJobConnection{PageInfo: info, Count: func() int { return count(all) }}
	c.Edges = []*muster.VolumeJobEdge{}
	for _, j := range jobs {
		c.Edges = append(c.Edges, &muster.VolumeJobEdge{Cursor: edge(j.ID), Node: j})
	}
	return c, nil
}

const cancelledBy = "cancelled by "

// CancelVolumeJob fails a job. CONFLICT: it has ended, or is renaming volumes.
func (r *Registry) CancelVolumeJob(ctx context.Context, id string) (*muster.VolumeJob, int64, error) {
	return r.orderJob(ctx, muster.CheckID("id", id), func(v View, w *Writes) (*muster.VolumeJob, error) {
		switch j := v.VolumeJob(id); {
		case j == nil:
			return nil, muster.Errorf(muster.NotFound,
				"there is no job %q: see muster volume jobs", muster.Redacted(id))
		case j.Ended():
			return nil, muster.Errorf(muster.Conflict, "%s has %s already", j.ID, j.Status)
		case j.Task == muster.RenameTask:
			return nil, muster.Errorf(muster.Conflict, "%s only has to rename volumes, which its node may have done "+
				"already, so it cannot be cancelled", j.ID)
		default:
			return r.endJob(v, w, j.Clone(), cancelledBy+muster.PrincipalOf(ctx).Name), nil
		}
	})
}

// orderJob runs a user's mutation of a job, unless its input is invalid.
func (r *Registry) orderJob(
	ctx context.Context, invalid error, order func(View, *Writes) (*muster.VolumeJob, error),
) (out *muster.VolumeJob, revision int64, err error) {
	if err := wholeCluster(ctx); err != nil {
		return nil, 0, err
	}
	if invalid != nil {
		return nil, 0, invalid
	}
	revision, err = r.mutate(ctx, func(v View, w *Writes) (err error) {
		out, err = order(v, w)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// newJob returns a job without volumes. offset is the number of jobs that the mutation has written before it.
func (r *Registry) newJob(v View, kind muster.VolumeJobKind, n *muster.Node, offset int) *muster.VolumeJob {
	return &muster.VolumeJob{
		ID: muster.VolumeJobIDOf(v.Meta().Sequences[muster.VolumeJobSequence] + 1 + int64(offset)), Kind: kind,
		NodeUID: n.UID, Node: n.ID, CreatedAt: state.Stamp(r.opts.Now()),
	}
}

// enqueue writes a new job. If an equal one waits already, it returns that one instead.
func (r *Registry) enqueue(v View, w *Writes, j *muster.VolumeJob) *muster.VolumeJob {
	sameName := func(a, b muster.JobVolume) bool { return a.Name == b.Name }
	for other := range v.OpenVolumeJobs() {
		if other.Status == muster.JobWaiting && other.Kind == j.Kind && j.Kind != muster.RestoreJob &&
			slices.EqualFunc(other.Volumes, j.Volumes, sameName) {
			return other
		}
	}
	if before := blockedBy(v, j); before != nil {
		j.Status, j.StatusReason = muster.JobWaiting, "it waits for "+before.ID
		w.VolumeJob(j, j.StatusReason)
	} else {
		r.startJob(v, w, j)
	}
	return j
}

// blockedBy returns an earlier job for which j has to wait, or nil. A backup deletes data from its repositories, so no
// other job may use them meanwhile.
func blockedBy(v View, j *muster.VolumeJob) *muster.VolumeJob {
	for other := range v.OpenVolumeJobs() {
		earlier := state.SequenceNumber(other.ID) < state.SequenceNumber(j.ID)
		writes := other.Kind == muster.BackupJob || j.Kind == muster.BackupJob
		shares := slices.ContainsFunc(j.Volumes, func(o muster.JobVolume) bool { return hasVolume(other, o.Name) })
		if earlier && writes && shares && (other.Status == muster.JobWaiting || usesRepositories(other)) {
			return other
		}
	}
	return nil
}

func usesRepositories(j *muster.VolumeJob) bool { return j.Task != "" && j.Task != muster.RenameTask }

func hasVolume(j *muster.VolumeJob, name string) bool {
	return slices.ContainsFunc(j.Volumes, func(o muster.JobVolume) bool { return o.Name == name })
}

// startJob assigns the first task of a job, which must be a copy.
func (r *Registry) startJob(v View, w *Writes, j *muster.VolumeJob) {
	j.Status, j.StartedAt = muster.JobRunning, new(state.Stamp(r.opts.Now()))
	switch j.Kind {
	case muster.BackupJob:
		j.Task, j.StatusReason, j.Service = muster.BackupTask, "backing up", hookService(v, j)
	case muster.ScanJob:
		j.Task, j.StatusReason = muster.ListTask, "reading the list of backups"
	case muster.SetAsideJob:
		j.Task, j.StatusReason = muster.RenameTask, "renaming, when the node answers and no instance uses the volume"
	default:
		j.Task, j.StatusReason = muster.FetchTask, "downloading the backup"
	}
	w.VolumeJob(j, j.StatusReason)
}

// endJob ends a job, which must be a copy, and records the outcome. failure is empty if it has succeeded.
func (r *Registry) endJob(v View, w *Writes, j *muster.VolumeJob, failure string) *muster.VolumeJob {
	j.Status, j.StatusReason, j.Task, j.EndedAt = muster.JobSucceeded, "", "", new(state.Stamp(r.opts.Now()))
	reason := "it has succeeded"
	if failure != "" {
		reason = muster.Printable(failure, muster.MaxReasonBytes)
		j.Status, j.StatusReason = muster.JobFailed, reason
	}
	w.VolumeJob(j, reason)
	w.Then(func(v View, w *Writes) error { // after the changes of records that the caller has made
		switch j.Kind {
		case muster.BackupJob:
			if !strings.HasPrefix(failure, cancelledBy) {
				noteBackup(v, w, j)
			}
		case muster.VerifyJob:
			r.noteVerification(v, w, j)
		}
		return nil
	})
	return j
}

// volumeTasks returns the tasks of a node.
func (r *Registry) volumeTasks(v View, uid muster.NodeUID) []*muster.VolumeTask {
	tasks := []*muster.VolumeTask{}
	for j := range v.OpenVolumeJobs() {
		if j.NodeUID != uid || j.Task == "" {
			continue
		}
		t := &muster.VolumeTask{Job: j.ID, Kind: j.Task, Volumes: j.Volumes, Now: state.Stamp(r.opts.Now())}
		if tasks, t.Retain = append(tasks, t), []string{}; usesRepositories(j) {
			t.Key = r.volumeKey.get()
		}
		if j.Task != muster.BackupTask {
			continue
		}
		t.Policy, t.Service = muster.BackupSettings{}.Policy(), j.Service
		if a := v.App(j.AppID); a != nil {
			t.Policy = a.Backup.Policy()
		}
		for _, o := range j.Volumes {
			if record := v.VolumeRecord(o.Name); record != nil && record.Verified != "" {
				t.Retain = append(t.Retain, record.Verified)
			}
		}
	}
	return tasks
}

// applyTaskResults advances the jobs of a node by its report. A report has the volumes as they are after its tasks.
func (r *Registry) applyTaskResults(w *Writes, n *muster.Node, results []muster.VolumeTaskResult) {
	for _, result := range results {
		w.Then(func(v View, w *Writes) error {
			j := v.VolumeJob(result.Job)
			if j == nil || j.NodeUID != n.UID || j.Task != result.Kind {
				return nil
			}
			j = j.Clone()
			if j.Task == muster.RenameTask && result.Failure != "" { // the node retries
				if reason := "the node cannot rename yet: " + result.Failure; j.StatusReason != reason {
					j.StatusReason = reason
					w.VolumeJob(j, reason)
				}
				return nil
			}
			if missed := missedBackup(v, j, &result); missed != "" {
				result.Failure, result.Volumes = missed, nil // the record keeps it, so the next test fails too
			}
			noteResult(v, w, j, &result)
			switch {
			case result.Failure != "":
				r.endJob(v, w, j, result.Failure)
			case j.Kind == muster.VerifyJob:
				r.startChecks(v, w, j)
			case j.Kind == muster.RestoreJob && j.Task == muster.FetchTask:
				r.install(v, w, j)
			case j.Kind == muster.RestoreJob:
				r.endJob(v, w, j, adoptRestored(v, w, j))
			default:
				r.endJob(v, w, j, "")
			}
			return nil
		})
	}
}

// RepositoryAccess returns whether the caller may write to the repository of a volume for a job, or only read.
// CONFLICT: the job has ended, or is not about this volume.
func (r *Registry) RepositoryAccess(ctx context.Context, job, volume string) (write bool, err error) {
	j := r.View().VolumeJob(job)
	if j == nil || !usesRepositories(j) || !hasVolume(j, volume) {
		return false, muster.Errorf(muster.Conflict, "no job %.80q uses the backups of %.80q at present",
			muster.Redacted(job), muster.Redacted(volume))
	}
	return j.Task == muster.BackupTask, ownNode(ctx, j.Node, j.NodeUID)
}

// CheckNewRepository refuses to create the repository of a volume that has backups. Its place may be a mount point
// without its file system.
func (r *Registry) CheckNewRepository(volume string) error {
	if o := r.View().VolumeRecord(volume); o != nil && len(o.Backups) > 0 {
		return muster.Errorf(muster.Conflict, "the backups of %s are no longer at the server's --volume-backup-to: is "+
			"it mounted? To begin without them, run muster volume list-backups %[1]s --scan", volume)
	}
	return nil
}
