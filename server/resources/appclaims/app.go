package appclaims

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Apps returns some apps, with their project if they were applied with it. It skips nil.
func Apps(apps ...*model.App) (s claims.Subject) {
	for _, a := range apps {
		if a != nil {
			s = s.And(Replica(a, ""))
		}
	}
	return s
}

// Replica returns the replica of an app that has a name.
func Replica(a *model.App, name string) claims.Subject {
	if a.Member != nil {
		return claims.OwnedReplica(a.ID, name).And(claims.Project(a.Project))
	}
	return claims.OwnedReplica(a.ID, name)
}

// Data returns some volumes and the apps that mount them.
func Data(v View, names ...string) claims.Subject {
	return claims.Volumes(names...).And(Apps(mountingApps(v, names)...))
}

// onlyApps returns apps without their project, for an operation that leaves the other apps of the project alone.
func onlyApps(apps []*model.App) claims.Subject { return Apps(apps...).OnlyReplicas() }

// appsOf returns the apps that a subject names, and those of its projects.
func appsOf(v View, s claims.Subject) (apps []*model.App) {
	for _, owner := range s.Owners(v) {
		apps = append(apps, appstate.App(v, owner.ID))
	}
	return apps
}

func membersOf(v View, project string) []*model.App {
	return slices.Collect(state.Where(appstate.AppsIn(v, project), func(a *model.App) bool { return a.Member != nil }))
}

// mountingApps returns the apps whose current or target release mounts one of some volumes.
func mountingApps(v View, names []string) (apps []*model.App) {
	for _, name := range names {
		for u := range state.UsersOf(v.Unrestricted(), state.Volume, name) {
			if u.Kind == appstate.AppUser && !slices.Contains(apps, appstate.UserOf(u).App) {
				apps = append(apps, appstate.UserOf(u).App)
			}
		}
	}
	return apps
}

// On returns the operations that hold an app or its volumes, apart from rollouts and migrations.
func On(v View, a *model.App) []*claims.Operation {
	whole := v.Unrestricted()
	return claims.Holding(whole, Apps(a).And(claims.Volumes(volumesOf(whole, a)...)))
}

func volumesOf(v View, a *model.App) (names []string) {
	for _, number := range []int{a.CurrentRelease, a.TargetRelease} {
		for _, m := range (appstate.User{App: a, Release: appstate.Release(v, a.ID, number)}).Mounts() {
			if m.Name != "" {
				names = claims.Union(names, []string{m.Name})
			}
		}
	}
	return names
}

func projectVolumes(v View, project string) (names []string) {
	for a := range appstate.AppsIn(v, project) {
		names = claims.Union(names, volumesOf(v, a))
	}
	return names
}

// NeedsReplica reports whether an app should have a replica with a number now.
func NeedsReplica(a *model.App, number int) bool {
	return a.Desired == model.WantRunning && a.TargetRelease > 0 && number <= a.Replicas && !a.HasCompleted()
}

// restartsSince reports whether an operation that has ended at a time is still starting one of some apps.
func restartsSince(apps []*model.App, end time.Time) bool {
	return slices.ContainsFunc(apps, func(a *model.App) bool {
		return a.Status == model.AppDeploying && a.ProgressAt.Equal(end)
	})
}

// MissingReplicas returns the last instance of each replica that an app needs, and that takes no room on any node.
func MissingReplicas(v View, a *model.App) []*model.Instance {
	return state.MissingReplicas(v, appstate.AppAsOwner(v, a))
}

// StartHolder returns an operation for which a new instance of an app has to wait, or nil.
func StartHolder(v View, a *model.App, i *model.Instance) *claims.Operation {
	if o := claims.Holder(v, claims.Start, Replica(a, i.Name)); o != nil {
		return o
	}
	for _, m := range i.Volumes {
		if o := claims.MountHolder(v, i, m.Name); o != nil {
			return o
		}
	}
	return nil
}

// MigrationHolder returns a backup that could get half of the changes of a migration that an app starts now, or nil.
func MigrationHolder(v View, a *model.App) *claims.Operation {
	whole := v.Unrestricted()
	if a.Member == nil {
		return claims.Holder(whole, claims.Migrate, claims.Volumes(volumesOf(whole, a)...))
	}
	return claims.Holder(whole, claims.Migrate, claims.Volumes(projectVolumes(whole, a.Project)...))
}

// IsReplicaName reports whether a replica of an app could have a name.
func IsReplicaName(a *model.App, name string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(name, a.Name+"-"))
	return err == nil && name == model.ReplicaName(a.Name, number)
}

// List is claims.List with the volumes of the project's apps.
func List(v View, project string) []*claims.Operation {
	whole := v.Unrestricted()
	return claims.List(whole, project, projectVolumes(whole, project))
}
