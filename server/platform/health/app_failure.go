package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/health/appeffects"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// recentUpdate is the time after an update in which a new failure may come from it.
const recentUpdate = 24 * time.Hour

// isRecent reports whether an update was made shortly before the present problems of an object began, or later. id is
// that of the object in the change log.
func (e Explainer) isRecent(update time.Time, id string) bool {
	return e.problemsBegan(id).Sub(update) < recentUpdate
}

// problemsBegan returns when the oldest present problem of an object began, or else the present time.
func (e Explainer) problemsBegan(id string) time.Time {
	began := e.Now
	for _, problem := range state.ProblemsOf(e.View, id) {
		if problem.Since.Before(began) {
			began = problem.Since
		}
	}
	return began
}

// followsUpdate reports whether the failure of an app may come from its current release. A restart is no update.
func (e Explainer) followsUpdate(app *model.App) bool {
	release := appstate.Release(e.View, app.ID, app.CurrentRelease)
	for release != nil && release.RestartOf > 0 {
		release = appstate.Release(e.View, app.ID, release.RestartOf)
	}
	return release != nil && release.Number > 1 && e.isRecent(release.CreatedAt, string(app.ID))
}

// adviseOnFailingReplicas advises on replicas that fail outside of a rollout, with the least destructive remedy first.
func (w answer) adviseOnFailingReplicas(app *model.App) {
	log := model.Remedy{Title: "Read the log", Command: "muster logs " + w.Name}
	log.Text = "read its log with " + log.Command
	w.Remedies = slices.DeleteFunc(w.Remedies, func(other *model.Remedy) bool { return other.Text == log.Text })
	afterKnownFixes := slices.IndexFunc(w.Remedies, func(other *model.Remedy) bool { return other.Object != "" })
	w.Remedies = slices.Insert(w.Remedies, max(afterKnownFixes, 0), &log)
	w.changeApp(app, "Restart "+w.Name, "restart", "replace its replicas: %s",
		appeffects.RestartApp(w.View, app).String())
	hasEarlierRelease := app.PreviousRelease > 0 && app.PreviousRelease < app.CurrentRelease // a later one was rolled back
	if hasEarlierRelease && w.followsUpdate(app) {
		w.adviseRollback(app, app.PreviousRelease, "or return to the previous release: %s")
	}
}

// isOfBrokenVersion reports whether a release was part of a broken version, and of none that has worked.
func (e Explainer) isOfBrokenVersion(app *model.App, release int) (isBroken bool) {
	if app.Member == nil {
		return false
	}
	isIt := func(entry model.VersionApp) bool { return entry.AppID == app.ID && entry.Release == release }
	for _, version := range newerdata.VersionsOf(e.View, projects.SettingsOf(e.View, app.Project)) {
		if !slices.ContainsFunc(version.Apps, isIt) {
			continue
		}
		if version.HasWorked() {
			return false
		}
		isBroken = isBroken || version.Verdict.Is(model.VersionBroken)
	}
	return isBroken
}

// adviseRollback advises the return to a release, unless that is known to be broken.
func (w answer) adviseRollback(app *model.App, release int, text string) {
	if w.isOfBrokenVersion(app, release) {
		return
	}
	w.changeApp(app, fmt.Sprintf("Roll back to release %d", release), "rollback", text,
		appeffects.RollbackApp(app, release).String())
}

// adviseOnDamagedData names the newest backups of an app that fails without an update. These remedies have no mutation,
// because a person has to read the log first.
func (w answer) adviseOnDamagedData(app *model.App) {
	if app.RollsOut() || w.followsUpdate(app) || !w.mayHaveDamagedData(app) {
		return
	}
	records := w.platform.VolumeRecordsOf(app)
	if restore := w.recentRestore(app, records); restore != nil {
		w.adviseOnRestoredData(restore)
		return
	}
	for _, record := range records[:min(len(records), explain.MaxNamed)] {
		k := slices.IndexFunc(record.Backups, func(backup model.VolumeBackup) bool {
			return !backup.Foreign && !backup.Damaged && !backup.Former
		})
		if k < 0 {
			continue
		}
		backup := record.Backups[k]
		w.Advise(model.Remedy{
			Title: "Restore " + record.Name,
			Text: fmt.Sprintf("only if the log shows damaged data, restore the newest backup of %s; "+
				"the app loses what it wrote after %s: %%s", record.Name, backup.At.UTC().Format(time.RFC3339)),
			Command: "muster volume restore " + record.Name + " --backup " + backup.ID + " --stop-apps",
		})
	}
}

// recentRestore returns the last restore that has replaced a volume of an app shortly before the app began to fail, or
// later. It returns nil if there is none.
func (e Explainer) recentRestore(app *model.App, records []*model.VolumeRecord) (last *model.VolumeJob) {
	isOfApp := func(volume model.JobVolume) bool {
		return slices.ContainsFunc(records, func(record *model.VolumeRecord) bool { return record.Name == volume.As })
	}
	for job := range appstate.VolumeJobs(e.View) {
		isRestored := job.Kind == model.RestoreJob && job.Status == model.JobSucceeded
		isLater := last == nil || job.Revision > last.Revision
		if isRestored && isLater && slices.ContainsFunc(job.Volumes, isOfApp) && e.isRecent(*job.EndedAt, string(app.ID)) {
			last = job
		}
	}
	return last
}

// adviseOnRestoredData advises on an app that fails after a restore. Its newest backup would not help, because that is
// either the restored one, or was made of the restored data.
func (w answer) adviseOnRestoredData(restore *model.VolumeJob) {
	first := restore.Volumes[0]
	restoredAt := restore.EndedAt.UTC().Format(time.RFC3339)
	w.AddReason("%s was restored from the backup %s at %s", first.As, first.Backup, restoredAt)
	w.Advise(model.Remedy{
		Title:   "Choose another backup",
		Text:    "only if the log shows damaged data, restore an older backup; to list them: %s",
		Command: "muster volume list-backups " + first.Name,
	})
	commands := []string{"muster app stop " + w.Name + " --wait"}
	for _, volume := range restore.Volumes {
		isKept := func(kept model.KeptVolume) bool { return kept.Name == volume.KeptAs }
		if record := w.View.VolumeRecord(volume.As); record == nil || !slices.ContainsFunc(record.Kept, isKept) {
			return // a part of the volumes would mix two moments
		}
		commands = append(commands, "muster volume export "+volume.KeptAs+" - | muster volume import "+volume.As+" -")
	}
	w.Advise(model.Remedy{
		Title:   "Take the restore back",
		Text:    "or return to the data from before the restore: %s",
		Command: strings.Join(append(commands, "muster app start "+w.Name), " && "),
	})
}

// mayHaveDamagedData reports whether an app crashes, fails its checks or gives server errors, for no known reason.
func (e Explainer) mayHaveDamagedData(app *model.App) bool {
	sick, _ := e.sickReplicas(app)
	hasKnownCause := func(replica *model.Service) bool {
		node := e.View.NodeByUID(state.NodeOf(e.View.AnyInstance(replica.InstanceID)))
		return e.ServiceVerdict(replica).Stale || explain.LacksResources(replica, node)
	}
	if slices.ContainsFunc(sick, hasKnownCause) {
		return false
	}
	return len(sick) > 0 || e.failsMostRequests(app)
}

// failsMostRequests reports whether most visitors of one of an app's domains get its server errors.
func (e Explainer) failsMostRequests(app *model.App) bool {
	return slices.ContainsFunc(e.Facts.SymptomsOf(app.ID), func(s state.Symptom) bool { return s.FailsMostRequests })
}

// explainLastKill adds that the replica which was removed last did not stop in time.
func (w answer) explainLastKill(a *model.App) {
	var last *model.Service
	for s := range w.View.ReplicasOf(a.ID) {
		if s.RemovedAt != nil && (last == nil || s.RemovedAt.After(*last.RemovedAt)) {
			last = s
		}
	}
	if last != nil && last.ReasonCode() == model.BecauseKilledAfterGrace {
		w.AddReason("when %s (%s) was stopped, %s: handle that signal, or raise --stop-grace",
			last.Name, last.ID, last.StatusReason)
	}
}
