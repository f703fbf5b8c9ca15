package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// ResourceKind is a kind of thing that others need.
type ResourceKind byte

// The kinds of resources, with what identifies them.
const (
	Volume        ResourceKind = iota + 1 // its name
	ImageName                             // the name or reference, as its user spells it
	ImageDigest                           // the digest
	Upload                                // the checksum in a deployUrl
	MountedFile                           // the id of a mounted file, or of a part of a fill
	SecretName                            // SecretKey; only for users that get the present value at each start
	SecretValue                           // the id
	VariableValue                         // the id of a value of a project's variable
	CheckSecret                           // the name in the header of a check, without the project of its user
	keptRelease                           // the id of a release in a version
	appHostPaths                          // hostPathsKey of an app; only for its instances
)

// UserKind is a reason for which a resource is needed.
type UserKind int

// The kinds of users. Each needs a row in the table of ../restores/user_test.go.
const (
	// AppUser is the target or the current release of an app, which may be stopped. It stands for the app's jobs too.
	AppUser UserKind = iota
	// VersionUser is another release that a version of a project retains. Its app may be gone.
	VersionUser
	// HistoryUser is a release that only the history of its app retains.
	HistoryUser
	// JobUser is a job without an app, also between its runs.
	JobUser
	// InstanceUser is an instance that is not terminated.
	InstanceUser
	// ServiceUser is a service that is not removed.
	ServiceUser
	// RehearsalUser is an update that waits for the end of its rehearsal.
	RehearsalUser
	// UserKinds is the number of kinds.
	UserKinds
)

// JobPrefix begins the name of a job in lists that also have apps.
const JobPrefix = "job:"

// User needs a resource. It has one of Release, Job, Instance, Service and Rehearsal.
type User struct {
	Kind     UserKind
	Release  *model.Release
	App      *model.App // of Release; nil if it is gone
	Job      *Job
	Instance *model.Instance
	Service  *model.Service

	Rehearsal *Rehearsal
	// Pins reports that the server retains its image and its upload. That is false for a release to which only a
	// rollback by number returns.
	Pins bool
}

// Name returns the path of an app, JobPrefix with the path of a job, an id, or "release 3 of web".
func (u User) Name() string {
	switch u.Kind {
	case AppUser:
		return appPath(u.App)
	case JobUser:
		return JobPrefix + u.Job.Path()
	case InstanceUser:
		return string(u.Instance.ID)
	case ServiceUser:
		return string(u.Service.ID)
	case RehearsalUser:
		return "rehearsal " + u.Rehearsal.ID
	}
	return fmt.Sprintf("release %d of %s", u.Release.Number, u.Release.Spec.Name)
}

// Mounts returns the user's mounts of volumes and host paths. For a release, these are those of all replicas.
func (u User) Mounts() []model.VolumeMount {
	switch {
	case u.Job != nil:
		return u.Job.Volumes
	case u.Instance != nil:
		return u.Instance.Volumes
	case u.Release == nil:
		return nil
	}
	all := slices.Clip(u.Release.Spec.Volumes)
	if u.App != nil && len(u.Release.OwnVolumes()) > 0 {
		for number := range max(u.App.Replicas, 1) {
			all = append(all, OwnMounts(u.App, u.Release, number+1)...)
		}
	}
	return all
}

// Runtime returns the settings of a release or a service, or the files of a rehearsal. Other users have none.
func (u User) Runtime() model.Runtime {
	switch {
	case u.Release != nil:
		return u.Release.Spec.Runtime
	case u.Service != nil:
		return u.Service.Runtime
	case u.Rehearsal != nil:
		return u.Rehearsal.Work.Files
	}
	return model.Runtime{}
}

// UsersOf walks the users of a resource that the view may see: releases, oldest app first, then jobs by name, and then
// instances and services by number.
func UsersOf(v View, kind ResourceKind, name string) iter.Seq[User] {
	return func(yield func(User) bool) {
		for row := range tableUser.all(v, byResource, kind.key(name)) {
			if u, seen := row.resolve(v); seen && !yield(u) {
				return
			}
		}
	}
}

// FindUser returns the first user of a resource that counts.
func FindUser(v View, kind ResourceKind, name string, counts func(User) bool) (User, bool) {
	for u := range Where(UsersOf(v, kind, name), counts) {
		return u, true
	}
	return User{}, false
}

// HasUser reports whether a resource has a user that counts.
func HasUser(v View, kind ResourceKind, name string, counts func(User) bool) bool {
	_, found := FindUser(v, kind, name, counts)
	return found
}

// AnyUser lets every user count.
func AnyUser(User) bool { return true }

// InUse walks the names of the resources of a kind in order, each with its first user that counts.
func InUse(v View, kind ResourceKind, counts func(User) bool) iter.Seq2[string, User] {
	return func(yield func(string, User) bool) {
		for name := nextResource(v, kind, ""); name != ""; name = nextResource(v, kind, name) {
			if u, found := FindUser(v, kind, name, counts); found && !yield(name, u) {
				return
			}
		}
	}
}

// IsInVersion reports whether a version of a project retains a release.
func IsInVersion(v View, release *model.Release) bool {
	return tableUser.get(v, byResource, keptRelease.key(release.ID)) != nil
}

// releaseUser finds out why a release is retained. The index does not store that, so a rollout does not change it.
func releaseUser(v View, r *model.Release) User {
	a := v.App(r.AppID)
	u := User{Kind: HistoryUser, Release: r, App: a}
	u.Pins = a != nil && slices.Contains(a.PinnedReleases(), r.Number)
	if a != nil && (r.Number == a.TargetRelease || r.Number == a.CurrentRelease) {
		u.Kind = AppUser
		return u
	}
	for row := range tableUser.all(v, byResource, keptRelease.key(r.ID)) {
		version := ProjectVersions.decode(tableObject.get(v, byID, row.object))
		p := Projects.Get(v, strings.ToLower(version.Project))
		u.Kind = VersionUser
		u.Pins = u.Pins || p != nil && p.Applied != nil && PinsVersion(p.Applied, version.Number)
	}
	return u
}

// SecretKey returns PROJECT/NAME for the name of a secret that is used in a project.
func SecretKey(project, name string) string {
	if other, bare, qualified := strings.Cut(name, "/"); qualified {
		project, name = other, bare
	}
	return strings.ToLower(cmp.Or(project, model.DefaultProject)) + "/" + name
}

// ServicesUsing walks the services that need the upload with this checksum, or the mounted file with this id.
func (v View) ServicesUsing(checksum string) iter.Seq[*model.Service] {
	return func(yield func(*model.Service) bool) {
		for _, kind := range []ResourceKind{Upload, MountedFile} {
			for u := range UsersOf(v, kind, checksum) {
				if u.Kind == ServiceUser && !yield(u.Service) {
					return
				}
			}
		}
	}
}
