package appclaims

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

func findRollouts(v View, near claims.Subject) (found []*claims.Operation) {
	for _, a := range appsOf(v, near) {
		if a.RollsOut() && NeedsReplica(a, 1) {
			found = append(found, rolloutOperation(v, a))
		}
	}
	return found
}

func rolloutOperation(v View, a *model.App) *claims.Operation {
	path, release := appstate.AppPath(a), base.ValueOrZero(appstate.Release(v, a.ID, a.TargetRelease))
	o := &claims.Operation{Record: string(a.ID), Next: claims.NeedOf(claims.RollOut, Apps(a))}
	o.ID, o.Kind = "rollout:"+path, model.OperationRollout
	o.Subject, o.Project = path, strings.ToLower(a.Project)
	o.Summary = fmt.Sprintf("release %d of %s is being rolled out", a.TargetRelease, path)
	o.Step = cmp.Or(a.StatusReason, "starting its replicas")
	o.Actor, o.StartedAt = release.Actor, release.CreatedAt
	if a.TargetRelease < a.LatestRelease { // a rollback, which creates no release
		o.Actor, o.StartedAt = "", a.ProgressAt
	}
	o.Progress = &model.OperationProgress{
		Done:  int64(a.UpdatedReplicas),
		Total: int64(a.Replicas),
		Unit:  model.ProgressReplicas,
	}
	o.CancelCommand = rolloutCancelCommand(v, a)
	o.Hold(claims.Changes, onlyApps([]*model.App{a}))
	return o
}

// ReturnsWithProject reports whether the rollout of an app is cancelled by a rollback of its whole project. That is so
// if the newest version of the project has brought the release, and there is a version to return to.
func ReturnsWithProject(v View, a *model.App) bool {
	applied := appliedOf(v, a.Project)
	if a.Member == nil || applied.FormerVersion == 0 {
		return false
	}
	version := base.ValueOrZero(appstate.ProjectVersions.Get(v, appstate.VersionKey(a.Project, applied.Version)))
	for _, entry := range version.Apps {
		if entry.AppID == a.ID {
			return entry.Release == a.TargetRelease
		}
	}
	return false
}

func rolloutCancelCommand(v View, a *model.App) string {
	switch {
	case claims.Holder(v, claims.Change, Apps(a)) != nil:
		return ""
	case ReturnsWithProject(v, a):
		return "muster project rollback " + strings.ToLower(a.Project)
	case a.CurrentRelease > 0:
		return "muster app rollback " + appstate.AppPath(a)
	}
	return "muster app stop " + appstate.AppPath(a)
}

// Migrations returns the services of an app that may be changing data: its one-shot, and its beforeDeploy.
func Migrations(v View, a *model.App) (running []*model.Service) {
	isOneShot := a.Member != nil && a.Member.OneShot
	for s := range v.ReplicasOf(a.ID) {
		if (s.Replica.Number == 0 || isOneShot) && MayRun(v, s) {
			running = append(running, s)
		}
	}
	return running
}

// MayRun reports whether the process of a migration may run. It counts a service that has not been reported yet, and
// one on a silent node, but none that has missed the deadline of its release.
func MayRun(v View, s *model.Service) bool {
	switch s.Status {
	case model.ServicePending, model.ServiceDeploying, model.ServiceRunning:
	default:
		return false
	}
	i := v.AnyInstance(s.InstanceID)
	if i == nil || s.Replica.Parked || s.Desired != model.WantRunning || base.IsEnding(s, i) {
		return false
	}
	if i.Status != model.Running && i.Status != model.Provisioning {
		return false
	}
	release := appstate.Release(v, s.Replica.AppID, s.Replica.Release)
	return release != nil && release.Status != model.ReleaseFailed
}

// findMigrations gives no command to cancel one, because a person has to consent to that in the request itself.
func findMigrations(v View, near claims.Subject) (found []*claims.Operation) {
	for _, a := range appsOf(v, near) {
		for _, s := range Migrations(v, a) {
			path := appstate.AppPath(a)
			lostNode := claims.LostNode(v, v.AnyInstance(s.InstanceID).NodeUID)
			o := &claims.Operation{Record: string(a.ID), LostNode: lostNode}
			o.ID, o.Kind = "migration:"+string(s.ID), model.OperationMigration
			o.Subject, o.Project = path, strings.ToLower(a.Project)
			o.Summary = fmt.Sprintf("the migration %s of release %d of %s is running", s.Name, s.Replica.Release, path)
			o.Step, o.StartedAt = "running its command", s.CreatedAt
			o.Actor = appstate.Release(v, a.ID, s.Replica.Release).Actor
			o.Hold(claims.Migrates, Apps(a))
			found = append(found, o)
		}
	}
	return found
}
