package volumes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// appMount is the mount of a volume in the replicas of an app.
type appMount struct {
	model.VolumeMount
	app     *model.App
	release *model.Release
}

// appMountsOf returns a mount for each app that uses a volume, oldest app first, except for one app. An app uses the
// volumes of its target and of its current release, also while it is stopped.
func appMountsOf(v View, name string, except model.AppID) []appMount {
	return appMountsOverlapping(v, model.VolumeMount{Name: name}, except)
}

// appMountsOverlapping is appMountsOf for the part of a volume that a mount shows.
func appMountsOverlapping(v View, part model.VolumeMount, except model.AppID) (found []appMount) {
	for a := range v.Apps() {
		if a.ID == except || a.Desired == model.WantTerminated {
			continue
		}
		for _, number := range slices.Compact([]int{a.TargetRelease, a.CurrentRelease}) {
			release := v.Release(a.ID, number)
			if m, ok := findMount(a, release, part); ok {
				found = append(found, appMount{m, a, release})
				break
			}
		}
	}
	return found
}

// findMount returns a mount that overlaps part in any replica of a release, which may be nil. It prefers a writable
// mount.
func findMount(a *model.App, release *model.Release, part model.VolumeMount) (model.VolumeMount, bool) {
	if release == nil {
		return model.VolumeMount{}, false
	}
	all := slices.Clone(release.Spec.Volumes)
	// The names of separate volumes begin with that of the app, of which a long one is shortened.
	prefix := strings.ReplaceAll(core.AppPath(a), "/", ".")
	if strings.HasPrefix(part.Name, strings.TrimRight(prefix[:min(len(prefix), model.MaxAppNameBytes)], "-")) {
		for number := range max(a.Replicas, 1) {
			all = append(all, OwnMounts(a, release, number+1)...)
		}
	}
	if k := slices.IndexFunc(all, func(m model.VolumeMount) bool { return m.Overlaps(part) && !m.ReadOnly }); k >= 0 {
		return all[k], true
	}
	if k := slices.IndexFunc(all, part.Overlaps); k >= 0 {
		return all[k], true
	}
	return model.VolumeMount{}, false
}

func appPaths(mounts []appMount) []string {
	paths := make([]string, len(mounts))
	for k, m := range mounts {
		paths[k] = core.AppPath(m.app)
	}
	return paths
}

// AppOf returns the app of which an instance is a replica, or nil.
func AppOf(v View, i *model.Instance) *model.App {
	if s := core.ReplicaIn(v, i); s != nil {
		return v.App(s.Replica.AppID)
	}
	return nil
}

// OwnerOf returns the path of the app that owns a volume, or "". That is its first user. When that app no longer uses
// the volume and others do, the oldest of these takes over.
func OwnerOf(v View, name string) string {
	owner := ""
	if o := v.VolumeRecord(name); o != nil {
		owner = cmp.Or(o.Owner, o.App)
	}
	if users := appPaths(appMountsOf(v, name, "")); len(users) > 0 && !slices.Contains(users, owner) {
		return users[0]
	}
	return owner
}

// VolumeOwner returns the path of the app that owns a volume, or "". A key that is limited to some nodes sees none.
func (r *Area) VolumeOwner(scope state.Scope, o *model.Volume) string {
	if v := r.ViewOf(scope); v.Scope.All() {
		return OwnerOf(v, o.Name)
	}
	return ""
}

// VolumeApps returns the paths of the apps that use a volume, including stopped ones. A key that is limited to some
// nodes sees none.
func (r *Area) VolumeApps(scope state.Scope, o *model.Volume) []string {
	if v := r.ViewOf(scope); v.Scope.All() {
		return appPaths(appMountsOf(v, o.Name, ""))
	}
	return []string{}
}

// LastVolumeBackup returns the newest backup of a volume, or nil.
func (r *Area) LastVolumeBackup(scope state.Scope, o *model.Volume) *model.VolumeBackup {
	if record := r.VolumeRecord(scope, o.Name); record != nil && len(record.Backups) > 0 {
		return &record.Backups[0]
	}
	return nil
}

// MigratesOwnVolumes reports whether the beforeDeploy of an app mounts the separate volumes of its only replica.
func MigratesOwnVolumes(a *model.App) bool {
	return a.DefaultsVersion >= model.VolumeDefaults && a.Replicas <= 1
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
