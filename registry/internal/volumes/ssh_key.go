package volumes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// keyHolder returns the persistent instance whose ssh keys the volume of a record has, or the zero value.
func keyHolder(record *model.VolumeRecord) model.MachineIdentity {
	return cmp.Or(record.Origin.TakenOverBy, record.Origin.Machine, state.OwningMachine(record))
}

// sourceOf returns the persistent instance whose ssh keys a restored volume has, and the zero value for other volumes.
func sourceOf(v View, name string) model.MachineIdentity {
	record := v.VolumeRecord(name)
	if record == nil || record.Origin.At.IsZero() {
		return model.MachineIdentity{}
	}
	return keyHolder(record)
}

// isPrivate reports whether nothing but one instance relies on the ssh keys in a volume.
func isPrivate(v View, i *model.Instance, name string) bool {
	if slices.ContainsFunc(i.Volumes, func(m model.VolumeMount) bool { return m.Name == name && m.Shared }) {
		return false
	}
	return !IsSharedBy(v, i, name)
}

// isCopyOfOther reports whether an instance has to take over a volume with the ssh keys of source.
func isCopyOfOther(v View, i *model.Instance, name string, source model.MachineIdentity) bool {
	self, owner := MachineOf(v, i), OwningMachine(v, name)
	isOriginal := source == owner // another instance's own volume, which that has restored
	isOwn := source == self || source == importedMachine(i.Name)
	return source.ID != "" && !isOwn && !isOriginal && isPrivate(v, i, name)
}

// needsKeys reports whether the node has to be told to replace the ssh keys of source in a volume. It recognises the
// root of an instance with another name by itself.
func needsKeys(v View, i *model.Instance, name string, source model.MachineIdentity) bool {
	isRecognised := name == i.Root.Volume && source.Name != i.Name
	return len(i.SSHKeys()) > 0 && !isRecognised && isCopyOfOther(v, i, name, source)
}

// assignedFirstBoot returns what a persistent instance needs before its next boot, or nil. It has the ssh keys at each
// start, because the node may find another instance's system in the root.
func assignedFirstBoot(v View, i *model.Instance) *model.FirstBoot {
	hasUserData := i.Root.New && i.HasUserData()
	if len(i.SSHKeys()) == 0 && !hasUserData {
		return nil
	}
	first := &model.FirstBoot{SSHKeys: i.SSHKeys(), CopiedVolumes: []string{}}
	if hasUserData {
		first.UserDataID = i.FirstBoot.UserDataID
	}
	for _, name := range NamesOf(i.Volumes) {
		record := core.ValueOrZero(v.VolumeRecord(name))
		isNew := name != i.Root.Volume && record.Moment == "" && record.Machine == MachineOf(v, i)
		if needsKeys(v, i, name, sourceOf(v, name)) {
			first.CopiedVolumes = append(first.CopiedVolumes, name)
		} else if isNew && isPrivate(v, i, name) {
			first.NewVolumes = append(first.NewVolumes, name)
		}
	}
	return first
}

// WhyKeysStay returns why an instance would admit the ssh keys of another one if it booted on a node, or "".
func WhyKeysStay(v View, n *model.Node, i *model.Instance) string {
	if i.Root == nil {
		return ""
	}
	for _, name := range NamesOf(i.Volumes) {
		if reason := WhyKeysStayIn(v, n, i, name, sourceOf(v, name)); reason != "" {
			return reason
		}
	}
	return ""
}

// WhyKeysStayIn is WhyKeysStay for one volume of a persistent instance, if that had the ssh keys of source.
func WhyKeysStayIn(v View, n *model.Node, i *model.Instance, name string, source model.MachineIdentity) string {
	lack := core.MissingFeature(n, []string{model.FeatureVolumeKeys})
	if lack == "" || !needsKeys(v, i, name, source) || replacesKeysByName(v, n, i, name) {
		return ""
	}
	return "the ssh keys of another instance would stay in the volume " + name + ", because " + lack
}

// replacesKeysByName reports whether an agent of release 0.7.0 replaces the ssh keys in a volume without being told. It
// does so at the first boot of a clone, in the volumes that are named after it.
func replacesKeysByName(v View, n *model.Node, i *model.Instance, name string) bool {
	original := sourceOf(v, i.Root.Volume).Name
	isNewClone := i.Root.New && original != "" && original != i.Name
	isNamedAfterIt := strings.HasPrefix(name, strings.ReplaceAll(i.Name, ".", "-")+"-")
	return isNewClone && isNamedAfterIt && slices.Contains(n.Features, model.FeatureCloneKeys)
}
