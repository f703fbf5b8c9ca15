package appstate

import (
	"cmp"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	volumeJobRows state.Rows[model.VolumeJob] = "volume_job"

	byOpen      = "open"      // the jobs that have not ended
	byReplacing = "replacing" // see ReplacingJobs
)

func volumeJobs() state.Table[string, model.VolumeJob] {
	open := func(j *model.VolumeJob) string {
		if j.Ended() {
			return ""
		}
		return byOpen
	}
	return state.Table[string, model.VolumeJob]{
		Name: volumeJobRows, Log: model.KindVolumeJob,
		Key:      func(j *model.VolumeJob) string { return j.ID },
		Revision: func(j *model.VolumeJob) *int64 { return &j.Revision },

		Loaded: func(s *model.State) []*model.VolumeJob { return s.VolumeJobs },
		Saved:  func(b *model.Batch) (*[]*model.VolumeJob, *[]string) { return &b.VolumeJobs, &b.DeletedVolumeJobs },
		Logged: func(c *model.Change) **model.VolumeJob { return &c.VolumeJob },

		Indexes:  map[string]func(*model.VolumeJob) string{byOpen: open, byReplacing: replacingKey},
		Sequence: model.VolumeJobSequence,
		Status:   func(j *model.VolumeJob) (string, string) { return string(j.Status), j.StatusReason },
		Work:     func(j *model.VolumeJob) (model.NodeUID, bool) { return j.NodeUID, j.Ended() },
		Uses:     volumeJobUses,
		IsSeen:   seesVolumeJob,
	}
}

func replacingKey(j *model.VolumeJob) string {
	replaces := j.Kind == model.RestoreJob || j.Kind == model.ImportJob ||
		j.Kind == model.ReceiveJob && j.Task == model.RenameTask
	hasStoppedApps := len(j.Volumes) > 0 && j.Volumes[0].StopsApps && !j.Volumes[0].Staged
	if replaces && (!j.Ended() || hasStoppedApps) {
		return byReplacing
	}
	return ""
}

// WriteVolumeJob writes a job. The caller passes a copy and does not change it afterwards.
func WriteVolumeJob(w *Writes, j *model.VolumeJob, reason string) { volumeJobs().Put(w, j, reason) }

// ForgetVolumeJob deletes a job.
func ForgetVolumeJob(w *Writes, j *model.VolumeJob, reason string) {
	volumeJobs().Delete(w, j, reason)
}

// VolumeJob returns the job, or nil.
func VolumeJob(v View, id string) *model.VolumeJob {
	j := volumeJobRows.Get(v, id)
	if j != nil && j.ID == id && seesVolumeJob(v.Scope, v, j) { // the index has only the number
		return j
	}
	return nil
}

// VolumeJobs walks the jobs, oldest first.
func VolumeJobs(v View) iter.Seq[*model.VolumeJob] {
	return state.Where(volumeJobRows.All(v), func(j *model.VolumeJob) bool { return seesVolumeJob(v.Scope, v, j) })
}

// OpenVolumeJobs walks the jobs that have not ended, oldest first.
func OpenVolumeJobs(v View) iter.Seq[*model.VolumeJob] {
	return volumeJobRows.With(v, byOpen, byOpen)
}

// ReplacingJobs walks the open jobs that put other data in the place of volumes, and the ended ones that have stopped
// apps for that; oldest first.
func ReplacingJobs(v View) iter.Seq[*model.VolumeJob] {
	return volumeJobRows.With(v, byReplacing, byReplacing)
}

func seesVolumeJob(s state.Scope, v View, j *model.VolumeJob) bool {
	if j.Ended() && j.CreatedAt.Before(s.HandedOverAt(v)) {
		return false
	}
	s = s.AsOf(v, j.CreatedAt)
	return s.Project() == "" || len(j.Volumes) > 0 && !slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool {
		return !s.SeesVolume(v, o.Name) || !s.SeesVolume(v, cmp.Or(o.As, o.Name))
	})
}
