package state

import (
	"iter"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// UserOfFormerDirectory returns an instance that runs with a missing volume, or nil. A writer of the directory that is
// in the volume's place, as after a restore of the server, does not count.
func (v View) UserOfFormerDirectory(n *model.Node, name string) *model.Instance {
	o := n.VolumeIdentity(name)
	writersHaveIt := o.Found != "" && !o.Swapped
	uses := func(m model.VolumeMount) bool { return m.Name == name && (m.ReadOnly || !writersHaveIt) }
	for i := range InstancesWith(v, name) {
		if i.NodeUID == n.UID && i.Reserved && i.Status != model.Provisioning && slices.ContainsFunc(i.Volumes, uses) {
			return i
		}
	}
	return nil
}

// InstancesWith walks the instances that mount a volume and are not terminated, in order of their number.
func InstancesWith(v View, volume string) iter.Seq[*model.Instance] {
	return func(yield func(*model.Instance) bool) {
		for u := range UsersOf(v, Volume, volume) {
			if u.Kind == InstanceUser && !yield(u.Instance) {
				return
			}
		}
	}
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
