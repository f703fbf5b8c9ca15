package volumes

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Upgrade completes what earlier releases have recorded about the volumes of persistent instances.
func Upgrade(v View, w *Writes) error {
	for _, status := range []model.InstanceStatus{model.Stopped, model.Failed} {
		for i := range v.InstancesIn(status) {
			if i.Root != nil && i.ReasonCode() == model.BecauseMountsUnknown && !i.HasUnknownMounts() {
				next := i.Clone()
				SetMountsUnknown(next, true)
				w.Instance(next, next.StatusReason)
			}
		}
	}
	return upgradeOwners(v, w)
}

// upgradeOwners gives each volume that exactly one persistent instance from before release 0.8.0 uses to that instance,
// unless it has an owner. A terminated instance uses what the launch of its root would mount. The volumes get no moment,
// so those of a clone that has never booted lose their ssh keys with its root. A repetition writes nothing.
func upgradeOwners(v View, w *Writes) error {
	users := map[string][]model.MachineIdentity{}
	for record := range v.VolumeRecords() {
		if isInstanceName(record.Owner) && record.Machine.ID == "" {
			for _, name := range unsharedVolumesOf(v, record.Name) {
				users[name] = append(users[name], state.OwningMachine(record))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		machines := slices.Compact(users[name])
		if len(machines) > 1 || AnyOwnerOf(v, name) != "" {
			continue
		}
		ChangeRecord(v, w, name, "only one persistent instance uses it",
			func(record *model.VolumeRecord) { record.Machine = machines[0] })
		for _, kept := range base.ValueOrZero(v.VolumeRecord(name)).Kept {
			if len(users[kept.Name]) == 0 && AnyOwnerOf(v, kept.Name) == "" {
				NoteOwnerOfCopy(w, name, kept.Name)
			}
		}
	}
	return nil
}

// unsharedVolumesOf returns the volumes to which only the instance of a root writes, or wrote before its termination.
func unsharedVolumesOf(v View, root string) (names []string) {
	_, mounts := RootMounts(v, root)
	instance, leftBehind := InstanceOf(v, root), LeftBehindWith(v, root, nil)
	hasInstance := instance != nil && instance.Root.Volume == root
	mayBeNewClone := hasInstance && instance.Root.New && !instance.Root.Fill // its read-only volumes are copies too
	for _, m := range mounts {
		isUsed := hasInstance || slices.Contains(leftBehind, m.Name)
		mayOwn := !m.ReadOnly || mayBeNewClone
		if m.Name != "" && isUsed && mayOwn && !IsShared(v, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// WhyAgentTooOld returns why the data of some volumes must not be brought to a node, or "". Without
// FeatureVolumeChoice, the node's agent could start an app on the empty volume for its image's VOLUME.
func WhyAgentTooOld(v View, n *model.Node, names ...string) string {
	whole := v.Unrestricted()
	if !slices.ContainsFunc(names, func(name string) bool { return !IsOnNode(whole, n, name) }) {
		return ""
	}
	return base.MissingFeature(n, []string{model.FeatureVolumeChoice})
}
