package apps

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// UnconfinedNotices returns a notice for each app whose replicas have SYS_ADMIN over their nodes only because the app is
// older than model.ConfinedDefaults.
func UnconfinedNotices(v View) (notices []state.Symptom) {
	for app := range appstate.AppsBeforeConfinement(v) {
		if app.Desired == model.WantTerminated {
			continue
		}
		release := appstate.Release(v, app.ID, cmp.Or(app.TargetRelease, app.LatestRelease))
		if release == nil || !release.HasUnchosenSysAdmin() {
			continue
		}
		notice := base.UnconfinedNotice(model.KindApp, appstate.AppPath(app), confinementRemedies(app, release)...)
		notice.App = app.ID
		notices = append(notices, notice)
	}
	return notices
}

func confinementRemedies(app *model.App, release *model.Release) []model.Remedy {
	flag, key := "--user-namespace", "x-muster: {user_namespace: true}"
	runtime := release.Spec.Runtime
	runtime.UserNamespace = new(true)
	if runtime.CheckUserNamespace(release.Spec.Volumes) != nil { // such as for a bind mount
		flag, key = "--cap-drop SYS_ADMIN", "cap_drop: [SYS_ADMIN]"
	}
	if app.Member != nil { // the next update would drop what a flag has set
		return []model.Remedy{{
			Title:   "Confine it",
			Text:    "add " + key + " to its Compose service, or userns_mode: host if it needs the capability, and run %s",
			Command: "muster up",
		}}
	}
	deploy := "muster deploy " + appstate.AppPath(app) + " "
	return []model.Remedy{
		{Title: "Confine it", Text: "confine it with a new release: %s", Command: deploy + flag},
		{
			Title:   "Keep the capability",
			Text:    "or confirm that it needs the capability: %s",
			Command: deploy + "--user-namespace=false",
		},
	}
}
