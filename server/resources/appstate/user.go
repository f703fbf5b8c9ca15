package appstate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// The kinds of users. Each needs a row in the table of ../restores/user_test.go.
const (
	// AppUser is the target or the current release of an app, which may be stopped. It stands for the app's jobs too.
	AppUser = state.FirstOtherUser + iota
	// VersionUser is another release that a version of a project retains. Its app may be gone.
	VersionUser
	// HistoryUser is a release that only the history of its app retains.
	HistoryUser
	// JobUser is a job without an app, also between its runs.
	JobUser
	// RehearsalUser is an update that waits for the end of its rehearsal.
	RehearsalUser
	// UserKinds is the number of kinds.
	UserKinds
)

// keptRelease is the id of a release in a version.
const keptRelease = state.FirstOtherResource

// The first bytes of the ids of uses. Those of instances and services lie between jobs and versions.
const (
	releaseRow   = "a"
	jobRow       = "b"
	versionRow   = "e"
	rehearsalRow = "f"
	otherRow     = "g"
)

// User has one of Release, Job and Rehearsal.
type User struct {
	Release   *model.Release
	App       *model.App // of Release; nil if it is gone
	Job       *Job
	Rehearsal *Rehearsal

	version *model.ProjectVersion // only for keptRelease
}

// UserOf returns the zero value for an instance or a service.
func UserOf(u state.User) User {
	other, _ := u.Other.(User)
	return other
}

// Name returns the path of an app, JobPrefix with the path of a job, or "release 3 of web".
func (u User) Name(kind state.UserKind) string {
	switch kind {
	case AppUser:
		return AppPath(u.App)
	case JobUser:
		return state.JobPrefix + u.Job.Path()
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

// Runtime returns the settings of a release, or the files of a rehearsal. Other users have none.
func (u User) Runtime() model.Runtime {
	switch {
	case u.Release != nil:
		return u.Release.Spec.Runtime
	case u.Rehearsal != nil:
		return u.Rehearsal.Work.Files
	}
	return model.Runtime{}
}

// IsInVersion reports whether a version of a project retains a release.
func IsInVersion(v View, release *model.Release) bool {
	return state.IsReserved(v, keptRelease, release.ID)
}

// releaseUser finds out why a release is retained. The index does not store that, so a rollout does not change it.
func releaseUser(v View, r *model.Release) state.User {
	a := App(v, r.AppID)
	u := state.User{Kind: HistoryUser, Other: User{Release: r, App: a}}
	u.Pins = a != nil && slices.Contains(a.PinnedReleases(), r.Number)
	if a != nil && (r.Number == a.TargetRelease || r.Number == a.CurrentRelease) {
		u.Kind = AppUser
		return u
	}
	for keeper := range state.UsersOf(v, keptRelease, r.ID) {
		version := UserOf(keeper).version
		p := state.Projects.Get(v, strings.ToLower(version.Project))
		u.Kind = VersionUser
		u.Pins = u.Pins || p != nil && p.Applied != nil && PinsVersion(p.Applied, version.Number)
	}
	return u
}

func releaseUses(v View, r *model.Release) *state.Uses {
	id := r.ID
	key := fmt.Sprintf("%s%019d%s", releaseRow, state.SequenceNumber(string(r.AppID)), id)
	uses := state.NewUses(key, func(v View) (state.User, bool) {
		u := releaseUser(v, ReleaseByID(v, id))
		return u, v.Scope.All() || UserOf(u).App != nil
	})
	uses.Add(state.ImageName, r.Spec.Image)
	uses.Add(state.ImageDigest, r.ImageDigest)
	uses.Add(state.Upload, model.UploadChecksum(r.Spec.DeployURL))
	uses.Add(state.VariableValue, placeholder.Value.KeysIn(r.Env)...)
	uses.Add(state.CheckSecret, model.SecretsOfChecks(r.Spec.Checks...)...)
	uses.Add(state.FeedName, state.FeedNames(r.Spec.RegisterWhenStable, r.Spec.Name)...)
	uses.AddMounts(state.User{Other: User{Release: r, App: App(v, r.AppID)}})
	return uses
}

// usesOfReleases follows an app, because the separate volumes of its releases depend on the number of replicas.
func usesOfReleases(v View, before, after *model.App) (all []*state.Uses) {
	if before != nil && after != nil && before.Replicas == after.Replicas {
		return nil
	}
	for _, r := range Releases(v, cmp.Or(after, before).ID) {
		all = append(all, releaseUses(v, r))
	}
	return all
}

// presentRow returns the row that has replaced one, whatever the scope.
func presentRow(v View, id string) *model.Object {
	kind, key, _ := strings.Cut(id, ":")
	return state.Kind[any](strings.ToUpper(kind)).Row(v.Unrestricted(), key)
}

func jobUses(row *model.Object) *state.Uses {
	id, j := row.ID, Jobs.Decode(row)
	uses := state.NewUses(jobRow+id, func(v View) (state.User, bool) {
		j := Jobs.Decode(presentRow(v, id))
		return state.User{Kind: JobUser, Other: User{Job: j}, Pins: true}, v.Scope.SeesProject(j.Project)
	})
	uses.Add(state.ImageName, j.Image)
	uses.Add(state.VariableValue, slices.Collect(placeholder.Value.Keys(string(row.Sealed)))...)
	uses.AddMounts(state.User{Other: User{Job: j}})
	for _, name := range slices.AppendSeq(slices.Clip(j.Secrets), maps.Values(j.SecretEnv)) {
		uses.Add(state.SecretName, state.SecretKey(j.Project, name))
	}
	return uses
}

func runUses(row *model.Object) *state.Uses {
	uses := state.NewUses(otherRow+row.ID, nil)
	uses.Add(state.ManagedService, string(Runs.Decode(row).ServiceID))
	return uses
}

func versionUses(row *model.Object) *state.Uses {
	id := row.ID
	uses := state.NewUses(versionRow+id, func(v View) (state.User, bool) {
		return state.User{Other: User{version: ProjectVersions.Decode(presentRow(v, id))}}, true
	})
	for _, a := range ProjectVersions.Decode(row).Apps {
		uses.Add(keptRelease, model.ReleaseID(a.AppID, a.Release))
	}
	return uses
}

func rehearsalUses(row *model.Object) *state.Uses {
	id := row.ID
	uses := state.NewUses(rehearsalRow+id, func(v View) (state.User, bool) {
		o := Rehearsals.Decode(presentRow(v, id))
		return state.User{Kind: RehearsalUser, Other: User{Rehearsal: o}, Pins: true}, v.Scope.SeesProject(o.Project)
	})
	if o := Rehearsals.Decode(row); o.Work != nil {
		uses.Add(state.ImageDigest, slices.Collect(maps.Values(o.Images))...)
		uses.Add(state.Upload, o.Work.Uploads...)
		uses.Add(state.SecretValue, o.Work.Update, o.Work.Baseline)
		uses.AddMounts(state.User{Other: User{Rehearsal: o}})
	}
	return uses
}

// volumeJobUses hides what a test restore creates, and reserves the volumes of an open job.
func volumeJobUses(v View, j *model.VolumeJob) *state.Uses {
	uses := state.NewUses(otherRow+j.ID, nil)
	if j.Kind == model.VerifyJob {
		uses.Add(state.HiddenPrefix, TemporaryPrefix(v)+strings.TrimPrefix(j.ID, "job-"))
	}
	if j.Ended() {
		return uses
	}
	for _, o := range j.Volumes {
		uses.Add(state.BusyVolume, o.Name, o.As, o.KeptAs)
		if o.Recovery != nil {
			uses.Add(state.BusyVolume, o.Recovery.Emptied...)
		}
	}
	return uses
}

// OwnMounts returns the mounts of a replica's separate volumes.
func OwnMounts(a *model.App, release *model.Release, number int) (mounts []model.VolumeMount) {
	for _, path := range release.OwnVolumes() {
		mounts = append(mounts, model.VolumeMount{Name: model.ImageVolume(ReplicaPrefix(a, number), path), Path: path})
	}
	return mounts
}

// ReplicaPrefix returns the beginning of the names of a replica's separate volumes.
func ReplicaPrefix(a *model.App, number int) string {
	return strings.ReplaceAll(model.AppPath(a.Project, model.ReplicaName(a.Name, number)), "/", ".")
}
