package appstate

import "github.com/muster-cloud/muster/model"

// MissedSecretActor is the actor of a release that only brings newer secrets to the code which runs in the place of an
// unfinished update. Such a release does not resolve the failure of that update.
const MissedSecretActor = "the server, for a secret"

// UnresolvedFailure returns the failed release of an app that nothing has replaced, or nil. A restart or a rollback of a
// single app accepts its previous release. That does not hold for an app of a project, whose version stays failed.
func UnresolvedFailure(v View, a *model.App) *model.Release {
	failed := latestFailure(v, a)
	if failed != nil || a.Member == nil || a.Member.FailedRelease == 0 {
		return failed
	}
	if kept := Release(v, a.ID, a.Member.FailedRelease); kept != nil && kept.Status == model.ReleaseFailed {
		return kept
	}
	return nil
}

// latestFailure returns the latest release of an app if it has failed, and the app's target has not been deployed
// again or rolled back to since. Otherwise it returns nil.
func latestFailure(v View, a *model.App) *model.Release {
	latest, target := Release(v, a.ID, a.LatestRelease), Release(v, a.ID, a.TargetRelease)
	if target != nil && target.Number == a.LatestRelease && target.Actor == MissedSecretActor {
		latest, target = latestRequested(v, a), nil
	}
	if latest == nil || latest.Status != model.ReleaseFailed || target != nil && target.Revision > latest.Revision {
		return nil
	}
	return latest
}

// latestRequested returns the newest retained release of an app that does not only bring secrets, or nil.
func latestRequested(v View, a *model.App) *model.Release {
	for _, release := range Releases(v, a.ID) {
		if release.Actor != MissedSecretActor {
			return release
		}
	}
	return nil
}
