package state

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// UserOfFormerDirectory returns an instance that runs with a missing volume, or nil. A writer of the directory that is
// in the volume's place, as after a restore of the server, does not count.
func (v View) UserOfFormerDirectory(n *model.Node, name string) *model.Instance {
	o := n.VolumeIdentity(name)
	writersHaveIt := o.Found != "" && !o.Swapped
	uses := func(m model.VolumeMount) bool { return m.Name == name && (m.ReadOnly || !writersHaveIt) }
	for i := range v.InstancesOn(n.UID) {
		if i.Reserved && i.Status != model.Provisioning && slices.ContainsFunc(i.Volumes, uses) {
			return i
		}
	}
	return nil
}
