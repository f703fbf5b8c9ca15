package apps

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/rollout"
)

// describeNewerData continues the reason of a failed release of a project, if the former image now returns to data that
// the new one may have written. Otherwise it returns "".
func (o *observedApp) describeNewerData(v View) string {
	a := o.app
	current := v.Release(a.ID, a.CurrentRelease)
	if a.Member == nil || current == nil || current.ImageDigest == o.target.ImageDigest {
		return ""
	}
	hasRun := slices.ContainsFunc(o.state.Have, func(r rollout.Replica) bool {
		s := o.services[r.ID]
		return r.Release == a.TargetRelease && hasStarted(s)
	})
	if !hasRun || !ReachesData(v, a) {
		return ""
	}
	return ". The failed release may have changed the data on which the previous image now runs"
}

// ReachesData reports whether the current release of an app writes to a volume, or depends on an app that does.
func ReachesData(v View, a *model.App) bool { return keepsData(v, a) || dependsOnData(v, a) }
