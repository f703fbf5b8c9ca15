package versions

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
)

// skipRolledBackOneShots keeps completed one-shots from running while a project has the code of a rollback, or of
// the time before a failed update. An old migration can damage newer data.
func (t *target) skipRolledBackOneShots(v View) {
	ended := slices.DeleteFunc(slices.Clone(t.members), func(m *member) bool { return !m.ended })
	if len(ended) == 0 {
		return
	}
	isOutdated := func(a *model.App) bool { return isOutdatedMigration(v, a) }
	if !runsRolledBackCode(v, t.Name) && !slices.ContainsFunc(projects.MembersOf(v, t.Name), isOutdated) {
		return
	}
	t.runsOneShots = false
	t.warnings = append(t.warnings, model.Warning{
		Code: model.WarnVariablesIgnored,
		Message: "after a rollback, one-shots do not run again, because the data may be newer than their code: " +
			core.JoinFunc(ended, ", ", func(m *member) string { return m.App.Name }),
		Avoid:       "run one that needs the new values with muster app restart " + t.Name + "/NAME",
		Acknowledge: "do nothing",
	})
}

// withoutOutdatedMigrations removes each outdated migration on which another selected app depends.
func withoutOutdatedMigrations(v View, selected []*model.App) []*model.App {
	isDependency := map[string]bool{}
	for _, a := range selected {
		for _, d := range a.Member.DependsOn {
			isDependency[d.App] = true
		}
	}
	return slices.DeleteFunc(selected, func(a *model.App) bool { return isDependency[a.Name] && isOutdatedMigration(v, a) })
}

// isOutdatedMigration reports whether an app is a completed migration, after which a newer one may have run.
func isOutdatedMigration(v View, a *model.App) bool {
	if !a.Member.OneShot || !a.HasCompleted() {
		return false
	}
	latest := v.Release(a.ID, a.LatestRelease)
	hasNewerCode := a.LatestRelease > a.CurrentRelease && latest != nil && latest.RestartOf != a.CurrentRelease
	return hasNewerCode || runsRolledBackCode(v, a.Project)
}

// runsRolledBackCode reports whether the last version that has changed the code of a project was a rollback.
func runsRolledBackCode(v View, project string) (isRollback bool) {
	all := core.VersionsOf(v, project)
	for _, version := range all {
		if !hasSameCode(v, version, all[0]) {
			break
		}
		isRollback = version.RollbackOf > 0
	}
	return isRollback
}

func hasSameCode(v View, a, b *model.ProjectVersion) bool {
	if core.ValueOrZero(a.Commit).Hash != core.ValueOrZero(b.Commit).Hash {
		return false
	}
	codeOf := func(app model.VersionApp) []any {
		r := core.ValueOrZero(v.Release(app.AppID, app.Release))
		runtime := r.Settings.Runtime
		return []any{r.ImageDigest, r.Settings.Entrypoint, r.Settings.Command, runtime.MountFiles, runtime.VolumeFills}
	}
	return slices.EqualFunc(a.Apps, b.Apps, func(a, b model.VersionApp) bool {
		return core.SameJSON(codeOf(a), codeOf(b))
	})
}
