package registry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// appMount is the mount of a volume in the replicas of an app.
type appMount struct {
	model.VolumeMount
	app     *model.App
	release *model.Release
}

// appMountsOf returns a mount for each app that uses a volume, oldest app first, except for one app. An app uses the
// volumes of its target and of its current release, also while it is stopped.
func appMountsOf(v View, name string, except model.AppID) (found []appMount) {
	for a := range v.Apps() {
		if a.ID == except || a.Desired == model.WantTerminated {
			continue
		}
		for _, number := range slices.Compact([]int{a.TargetRelease, a.CurrentRelease}) {
			release := v.Release(a.ID, number)
			if m, ok := findMount(a, release, name); ok {
				found = append(found, appMount{m, a, release})
				break
			}
		}
	}
	return found
}

// findMount returns the mount of a volume in any replica of a release, which may be nil.
func findMount(a *model.App, release *model.Release, name string) (model.VolumeMount, bool) {
	if release == nil {
		return model.VolumeMount{}, false
	}
	all := slices.Clone(release.Spec.Volumes)
	// The names of separate volumes begin with that of the app, of which a long one is shortened.
	prefix := strings.ReplaceAll(pathOf(a), "/", ".")
	if strings.HasPrefix(name, strings.TrimRight(prefix[:min(len(prefix), model.MaxAppNameBytes)], "-")) {
		for number := range max(a.Replicas, 1) {
			all = append(all, ownVolumes(a, release, number+1)...)
		}
	}
	if k := slices.IndexFunc(all, func(m model.VolumeMount) bool { return m.Name == name }); k >= 0 {
		return all[k], true
	}
	return model.VolumeMount{}, false
}

func appPaths(mounts []appMount) []string {
	paths := make([]string, len(mounts))
	for k, m := range mounts {
		paths[k] = pathOf(m.app)
	}
	return paths
}

// appOf returns the app of which an instance is a replica, or nil.
func appOf(v View, i *model.Instance) *model.App {
	if s := replicaIn(v, i); s != nil {
		return v.App(s.Replica.AppID)
	}
	return nil
}

// ownerOf returns the path of the app that owns a volume, or "". That is its first user. When that app no longer uses
// the volume and others do, the oldest of these takes over.
func ownerOf(v View, name string) string {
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
func (s Seen) VolumeOwner(o *model.Volume) string {
	if v := s.view(); v.Scope.All() {
		return ownerOf(v, o.Name)
	}
	return ""
}

// VolumeApps returns the paths of the apps that use a volume, including stopped ones. A key that is limited to some
// nodes sees none.
func (s Seen) VolumeApps(o *model.Volume) []string {
	if v := s.view(); v.Scope.All() {
		return appPaths(appMountsOf(v, o.Name, ""))
	}
	return []string{}
}

// LastVolumeBackup returns the newest backup of a volume, or nil.
func (s Seen) LastVolumeBackup(o *model.Volume) *model.VolumeBackup {
	if record := s.VolumeRecord(o.Name); record != nil && len(record.Backups) > 0 {
		return &record.Backups[0]
	}
	return nil
}
