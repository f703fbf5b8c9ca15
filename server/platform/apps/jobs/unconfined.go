package jobs

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// UnconfinedNotices returns a notice for each job whose runs have SYS_ADMIN over their nodes only because the job is
// older than model.ConfinedDefaults. The job of an app follows that app, which has its own notice.
func UnconfinedNotices(v View, defaultRegistry string) (notices []state.Symptom) {
	for _, job := range appstate.Jobs.Tagged(v, appstate.Unconfined) {
		if job.UserNamespace || !state.FindImage(v, job.Image, defaultRegistry).HasSystemCapabilities() {
			continue
		}
		confine := model.Remedy{
			Title:   "Confine it",
			Text:    "give its next runs a user namespace: %s",
			Command: "muster job update " + job.Path() + " --user-namespace",
		}
		if (model.Runtime{UserNamespace: new(true)}).CheckUserNamespace(job.Volumes) != nil {
			confine = model.Remedy{
				Title: "Create it again",
				Text:  "its bind mounts rule out a user namespace, so remove it and create it again: a new job is confined",
			}
		}
		notices = append(notices, base.UnconfinedNotice(model.KindJob, job.Path(), confine))
	}
	return notices
}
