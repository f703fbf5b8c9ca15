package backups

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

const (
	rescanRetry = time.Minute
	maxRescans  = 4 // at a time
)

// rescan reads the lists of backups again after a restore of the server, whose records lack the newer ones.
type rescan struct {
	epoch string
	done  map[string]bool // by volume; it outlasts the jobs
}

// rescanBackups starts the scans that a restore of the server has made necessary.
func (r *Area) rescanBackups(ctx context.Context) {
	v := r.View()
	if !v.Holds(model.Restored) || r.checkTarget() != nil {
		return
	}
	for _, name := range r.rescan.dueVolumes(v, r.Opts.Now()) {
		r.CommitIfChanged(ctx, func(v View, w *Writes) error {
			hasReported := func(n *model.Node) bool { return !r.heartbeats.Beats.OwesReport(n.UID) }
			n, err := resticNode(v, nil, hasReported)
			if err != nil || !hasReported(n) {
				return err
			}
			j := r.newJob(v, model.ScanJob, n, 0)
			j.Volumes = []model.JobVolume{{Name: name, ExpectsBackups: len(backupsOf(v, name)) > 0}}
			r.enqueue(v, w, j)
			return nil
		})
	}
}

// dueVolumes returns the volumes to scan next.
func (s *rescan) dueVolumes(v View, now time.Time) (names []string) {
	if epoch := v.Meta().Epoch; s.epoch != epoch {
		*s = rescan{epoch: epoch, done: map[string]bool{}}
	}
	free, tried := maxRescans, map[string]bool{}
	for j := range v.VolumeJobs() {
		switch {
		case j.Kind != model.ScanJob || j.Revision < v.Condition(model.Restored).Revision:
		case j.Status == model.JobSucceeded:
			s.done[j.Volumes[0].Name] = true
		case !j.Ended():
			free--
			tried[j.Volumes[0].Name] = true
		case !isDue(j.EndedAt, rescanRetry, now):
			tried[j.Volumes[0].Name] = true
		}
	}
	for o := range v.VolumeRecords() {
		names = append(names, o.Name)
	}
	for n := range v.LiveNodes() { // a newer volume has no record
		names = append(names, n.Volumes...)
	}
	names = core.Sorted(slices.DeleteFunc(names,
		func(name string) bool { return s.done[name] || tried[name] || volumes.IsTemporary(v, name) }))
	return names[:min(len(names), max(free, 0))]
}

// missedRepository returns why a scan has failed that expected backups and has found none, or "".
func missedRepository(j *model.VolumeJob, result *model.VolumeTaskResult) string {
	if !j.Volumes[0].ExpectsBackups || len(result.Volumes) == 0 || len(result.Volumes[0].Backups) > 0 {
		return ""
	}
	return "the backups of " + j.Volumes[0].Name + " are not at the server's backup target: is it mounted?"
}
