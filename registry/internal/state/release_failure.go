package state

import "github.com/muster-cloud/muster/model"

// UnresolvedFailure returns the latest release of an app if it has failed, and the app's target has not been deployed
// again or rolled back to since. Otherwise it returns nil.
func (v View) UnresolvedFailure(a *model.App) *model.Release {
	latest, target := v.Release(a.ID, a.LatestRelease), v.Release(a.ID, a.TargetRelease)
	if latest == nil || latest.Status != model.ReleaseFailed || target != nil && target.Revision > latest.Revision {
		return nil
	}
	return latest
}
