package insight

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/insight/operations"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/platform/apps/jobs"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/updates/following"
	"github.com/muster-cloud/muster/server/platform/updates/undo"
	"github.com/muster-cloud/muster/server/platform/updates/verdicts"
	"github.com/muster-cloud/muster/server/platform/updates/versions"
	"github.com/muster-cloud/muster/server/resources/appclaims"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// facts implements health.Facts.
type facts struct{ *Area }

// Symptoms has only those of backups for a past state, because the stored state decides them.
func (f facts) Symptoms(v View, ofCore []state.Symptom) []state.Symptom {
	ofBackups := volumes.BackupSymptoms(v, f.Opts.Now(), f.IsPast() || f.backups.HasKey())
	if f.IsPast() {
		return append(ofBackups, ofCore...)
	}
	return slices.Concat(
		ofBackups,
		ofCore,
		f.alerts.Symptoms(v),
		f.backups.Symptoms(),
		f.backups.UnprotectedData(v),
		f.disaster.Symptoms(),
		following.Symptoms(v),
		undo.Symptoms(v),
		verdicts.Symptoms(v),
		f.volumes.KeptSymptoms(v),
		versions.InPlaceNotices(v),
		apps.UnconfinedNotices(v),
		jobs.UnconfinedNotices(v, f.Opts.DefaultRegistry),
	)
}

func (f facts) VolumeRecordsOf(app *model.App) []*model.VolumeRecord {
	return f.volumes.VolumeRecordsOf(app)
}

func (f facts) OperationsOn(v View, app *model.App) (all []*model.Operation) {
	for _, o := range appclaims.On(v, app) {
		if operations.IsVisible(v, o) {
			all = append(all, &o.Operation)
		}
	}
	return all
}

func (f facts) ServedAt(app *model.App) time.Time {
	if f.IsPast() {
		return time.Time{}
	}
	return f.hosts.ServedAt(app.ID)
}

func (f facts) WarningsOf(v View, app *model.App) []model.Warning {
	// The change log, from which the past is read, does not have the acknowledgements.
	if release := appstate.Release(v, app.ID, app.TargetRelease); release != nil && !f.IsPast() {
		warnings := append(volumes.WarningsOfApp(v, app), volumes.ReviewChange(v, app, app, release).Warnings...)
		warnings = append(warnings, hosts.WarningsOfPublicPaths(v, app.ID)...)
		if app.Address == "" && f.network.AppAddresses(v).Take(app) == "" {
			warnings = append(warnings, app.AddressWarnings()...)
		}
		if projects.RegistersInstances(release) {
			warnings = append(warnings, projects.FeedWarnings(v, projects.SettingsOf(v, app.Project), app.Name)...)
		}
		if app.Member != nil {
			return volumes.WithComposeAdvice(warnings)
		}
		return warnings
	}
	return nil
}
