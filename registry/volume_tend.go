package registry

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// The longest pauses before a scheduled backup or verification that has failed is tried again.
const (
	backupRetry = 5 * time.Minute
	verifyRetry = time.Hour
)

// tendVolumes advances jobs, records where the volumes of apps are, and starts scheduled jobs, until ctx ends.
func (r *Registry) tendVolumes(ctx context.Context) error {
	for pause(ctx, r.opts.SweepInterval) == nil {
		v := r.View()
		for j := range v.VolumeJobs() {
			r.tendJob(ctx, j)
		}
		ofApps := map[string]bool{}
		for a := range v.Apps() {
			for _, set := range volumeSets(v, a) {
				for _, name := range set.backedUp {
					ofApps[name] = true
				}
				r.tendSet(ctx, set)
			}
		}
		for o := range v.VolumeRecords() {
			if len(o.Superseded) > 0 {
				r.chore(ctx, func(v View, w *Writes) error { return r.setAsideReturned(v, w, o.Name) })
			}
			if !ofApps[o.Name] && (o.App != "" || o.Every > 0) {
				r.tendSet(ctx, volumeSet{mounted: []string{o.Name}, backedUp: []string{o.Name}})
			}
		}
		if v.Meta().Sequences[model.VolumeJobSequence] > 0 {
			r.chore(ctx, removeTemporaries)
		}
	}
	return nil
}

// chore commits a mutation if it changes something on the present snapshot.
func (r *Registry) chore(ctx context.Context, m Mutation) {
	if trial := new(Writes); m(r.View(), trial) != nil || trial.Empty() {
		return
	}
	if err := r.system(ctx, m); err != nil && ctx.Err() == nil {
		r.Logger.Warn("cannot commit a step of volume backups; retrying", "err", err)
	}
}

// tendJob starts a job whose turn has come, fails one whose node is lost, and deletes an old one.
func (r *Registry) tendJob(ctx context.Context, seen *model.VolumeJob) {
	decided, failure := false, ""
	if seen.Kind == model.VerifyJob && seen.Service != "" && !seen.Ended() {
		decided, failure = r.judgeChecks(ctx, r.View(), seen)
	}
	r.chore(ctx, func(v View, w *Writes) error {
		j := v.VolumeJob(seen.ID)
		if j == nil || j.Revision != seen.Revision {
			return nil
		}
		switch n, restored := v.NodeByUID(j.NodeUID), v.Condition(model.Restored); {
		case j.Ended():
			if r.opts.Now().Sub(*j.EndedAt) >= r.opts.TerminatedTTL {
				w.ForgetVolumeJob(j, "ended a while ago")
			}
		case n == nil:
			r.endJob(v, w, j.Clone(), "its node is gone")
		case j.Kind == model.SetAsideJob && (n.Status == model.Removed || n.Forgotten):
			r.followNode(v, w, j, n)
		case j.Kind == model.SetAsideJob && j.Volumes[0].VolumeID == "" && hasLiveReplica(v, n, j.Volumes[0].Name):
			r.endJob(v, w, j.Clone(), "the volume on "+string(n.ID)+" is a newer one, which an app uses")
		case j.Task == model.RenameTask: // the node may have done it, so it waits for the node
		case n.Status != model.Healthy:
			r.endJob(v, w, j.Clone(), "its node "+string(n.ID)+" is "+string(n.Status))
		case restored != nil && restored.Status == model.Holds && j.Revision < restored.Revision:
			r.endJob(v, w, j.Clone(), "the server was restored from a backup")
		case decided:
			r.endJob(v, w, j.Clone(), failure)
		case j.Status == model.JobWaiting && blockedBy(v, j) == nil:
			r.startJob(v, w, j.Clone())
		}
		return nil
	})
}

// tendSet updates the records of a set, and starts its backup or verification when that is due.
func (r *Registry) tendSet(ctx context.Context, set volumeSet) {
	r.chore(ctx, func(v View, w *Writes) error {
		for _, name := range set.backedUp {
			noteOwner(v, w, set, name)
		}
		return nil
	})
	r.chore(ctx, func(v View, w *Writes) error {
		for j := range v.OpenVolumeJobs() {
			checks := j.Kind == model.VerifyJob && j.Service != ""
			if j.Kind != model.SetAsideJob && !checks && hasVolume(j, set.backedUp[0]) {
				return nil
			}
		}
		now := state.Stamp(r.opts.Now())
		if verificationDue(v, set, now) { // first, because backups may be due all the time
			if _, err := r.verify(v, w, set); err != nil {
				noteRefusal(v, w, set, func(o *model.VolumeRecord) {
					o.Verification = &model.Verification{At: now, Reason: err.Error()}
				})
			}
		} else if backupDue(v, set, now) {
			if _, err := r.backUp(v, w, set); err != nil && model.CodeOf(err) != model.NotFound {
				noteRefusal(v, w, set, func(o *model.VolumeRecord) { o.Failure = err.Error() })
			}
		}
		return nil
	})
}

func noteRefusal(v View, w *Writes, set volumeSet, note func(*model.VolumeRecord)) {
	for _, name := range set.backedUp {
		changeRecord(v, w, name, "a scheduled job cannot start", note)
	}
}

// noteOwner records the node, the app and the schedule of a volume. Of several apps, one with a schedule counts.
func noteOwner(v View, w *Writes, set volumeSet, name string) {
	changeRecord(v, w, name, "its node, app or schedule has changed", func(o *model.VolumeRecord) {
		if set.app == nil {
			if o.App != "" {
				o.App, o.Every = "", 0
			}
			return
		}
		updateHome(v, o)
		every, path := set.policy(v).Every, pathOf(set.app)
		if o.Home != "" && o.Owner != path {
			o.Owner = ownerOf(v, name)
		}
		if o.Home == "" || o.App != path && o.App != "" && (o.Every > 0 || every == 0) && usedBy(v, o) {
			return
		}
		o.App, o.Every = path, every
	})
}

// usedBy reports whether the app that a record names still has the volume.
func usedBy(v View, o *model.VolumeRecord) bool {
	a := v.AppAt(o.App)
	return a != nil && slices.ContainsFunc(volumeSets(v, a),
		func(set volumeSet) bool { return slices.Contains(set.backedUp, o.Name) })
}

// scheduled returns the records of a set that follow its schedule.
func scheduled(v View, set volumeSet) (records []*model.VolumeRecord) {
	for _, name := range set.backedUp {
		o := v.VolumeRecord(name)
		if o != nil && o.Every > 0 && (set.app == nil || o.App == pathOf(set.app)) {
			records = append(records, o)
		}
	}
	return records
}

// isDue reports whether an interval has passed since a time, which may be nil. A time far in the future is from a wrong
// clock.
func isDue(last *time.Time, interval time.Duration, now time.Time) bool {
	return last == nil || now.Sub(*last).Abs() >= interval
}

func backupDue(v View, set volumeSet, now time.Time) bool {
	return slices.ContainsFunc(scheduled(v, set), func(o *model.VolumeRecord) bool {
		interval := o.Every
		if o.Failure != "" {
			interval = min(interval, backupRetry)
		}
		if set.app != nil && set.app.Status == model.AppDeploying { // a pause could fail the release
			return o.AttemptedAt != nil && isDue(o.AttemptedAt, 2*o.Every, now)
		}
		return isDue(o.AttemptedAt, interval, now)
	})
}

func verificationDue(v View, set volumeSet, now time.Time) bool {
	every := set.policy(v).VerifyEvery
	if every == 0 || set.app != nil && set.app.RollsOut() {
		return false
	}
	for j := range v.OpenVolumeJobs() {
		if j.Kind == model.VerifyJob && hasVolume(j, set.backedUp[0]) {
			return false
		}
	}
	for _, name := range set.mounted {
		if o := v.VolumeRecord(name); o == nil || len(o.Backups) == 0 {
			return false
		}
	}
	return slices.ContainsFunc(scheduled(v, set), func(o *model.VolumeRecord) bool {
		test := cmp.Or(o.Verification, &model.Verification{})
		return isDue(&test.At, every, now) || !test.Restorable && isDue(&test.At, verifyRetry, now)
	})
}

// removeTemporaries orders nodes to delete the temporary volumes of jobs that have ended.
func removeTemporaries(v View, w *Writes) error {
	prefix := temporaryPrefix(v)
	for n := range v.LiveNodes() {
		var unused []string
		for _, name := range n.Volumes {
			rest, temporary := strings.CutPrefix(name, prefix)
			number, _, _ := strings.Cut(rest, "-")
			if !temporary || !n.HasVolume(name) || count(volumeUsers(v, n.UID, name)) > 0 {
				continue
			}
			if j := v.VolumeJob("job-" + number); j == nil || j.Ended() {
				unused = append(unused, name)
			}
		}
		if len(unused) > 0 {
			after := n.Clone()
			after.RemovingVolumes = sorted(append(after.RemovingVolumes, unused...))
			w.AssignNode(after, "temporary volumes of jobs are removed")
		}
	}
	return nil
}
