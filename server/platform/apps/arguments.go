package apps

import (
	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/compare"
)

// The functions of this file do for answers without a type, such as settings and changes, what the directive @sensitive
// does for fields.

// releaseWithoutArguments returns a copy of a release for a caller who may not read arguments.
func releaseWithoutArguments(original *model.Release) *model.Release {
	release := original.Clone()
	release.BeforeDeploy = redact.Arguments(release.BeforeDeploy)

	spec := &release.Spec
	spec.Command = redact.Arguments(spec.Command)
	spec.DeployURL = redact.Query(spec.DeployURL)
	spec.Checks = base.Edited(spec.Checks, hideCheckArguments)
	hideHookArguments(&spec.Runtime)

	given := &release.Settings
	if given.DeployURL != nil {
		given.DeployURL = new(redact.Query(*given.DeployURL))
	}
	given.Entrypoint = redact.Arguments(given.Entrypoint)
	given.Command = redact.Words(given.Command)
	given.BeforeDeploy = redact.Arguments(given.BeforeDeploy)
	given.Checks = base.Edited(given.Checks, hideCheckArguments)
	hideHookArguments(&given.Runtime)
	return release
}

// appWithoutArguments returns a copy of an app for a caller who may not read arguments.
func appWithoutArguments(original *model.App) *model.App {
	app := original.Clone()
	app.Backup.BeforeBackup = redact.Arguments(app.Backup.BeforeBackup)
	app.Backup.AfterBackup = redact.Arguments(app.Backup.AfterBackup)
	return app
}

func hideCheckArguments(check *model.Check) {
	check.Command = redact.Arguments(check.Command)
	check.Path = redact.Query(check.Path)
	check.RequestBody = redact.Text(check.RequestBody)
	check.Headers = base.Edited(check.Headers, func(h *model.CheckHeader) { h.Value = redact.Text(h.Value) })
}

func hideHookArguments(runtime *model.Runtime) {
	hide := func(hook *model.Hook) { hook.Command = redact.Arguments(hook.Command) }
	runtime.PostStart = base.Edited(runtime.PostStart, hide)
	runtime.PreStop = base.Edited(runtime.PreStop, hide)
}

// changesWithoutArguments is releaseChanges for a caller who may not read arguments. It still lists a setting in which
// only the arguments differ.
func changesWithoutArguments(before, after *model.Release) []model.FieldChange {
	changes := releaseChanges(before, after)
	from, to := hiddenSettings(before), hiddenSettings(after)
	for i, change := range changes {
		if text, isHidden := from[change.Field]; isHidden {
			changes[i].From = text
		}
		if text, isHidden := to[change.Field]; isHidden {
			changes[i].To = text
		}
	}
	return changes
}

// hiddenSettings returns the settings of a release that have arguments, as text without those arguments.
func hiddenSettings(release *model.Release) map[string]string {
	hidden, plain := map[string]string{}, releaseSettings(release)
	for _, change := range compare.Settings(plain, releaseSettings(releaseWithoutArguments(release))) {
		hidden[change.Field] = change.To
	}
	return hidden
}
