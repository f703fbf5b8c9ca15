package volumes

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// takesOver reports whether a persistent instance becomes the owner of a volume if a launch or an update names a mount.
func takesOver(v View, self model.MachineIdentity, m model.VolumeMount) bool {
	if self.ID == "" || m.Name == "" || m.ReadOnly || m.Shared {
		return false
	}
	if v.Scope.Project() != "" || !isOnVisibleNode(v, m.Name) {
		return false
	}
	v.Scope = state.Scope{}
	owner := OwningMachine(v, m.Name)
	if owner.ID == "" || owner == self || IsRoot(v, m.Name) || len(ClaimantsOf(v, m.Name)) > 0 {
		return false
	}
	for user := range state.InstancesWith(v, m.Name) {
		if IsMounted(user, m.Name) && MachineOf(v, user) != self {
			return false
		}
	}
	return true
}

// ToTakeOver returns the volumes that an instance takes from other instances if a launch or an update names some mounts.
func ToTakeOver(v View, i *model.Instance, named []model.VolumeMount) []string {
	self := MachineOf(v, i)
	return NamesOf(slices.DeleteFunc(slices.Clone(named), func(m model.VolumeMount) bool { return !takesOver(v, self, m) }))
}

// TakeOver makes a new or stopped instance the owner of the volumes of ToTakeOver. CONFLICT: its node would leave the ssh
// keys of another instance in one.
func TakeOver(v View, w *Writes, i *model.Instance, named []model.VolumeMount, now time.Time) error {
	names := ToTakeOver(v, i, named)
	v.Scope = state.Scope{}
	for _, name := range names {
		record := withNewOwner(v, v.VolumeRecord(name), i, state.Stamp(now))
		needsOtherKeys := len(i.SSHKeys()) > 0 && keyHolder(record) != record.Machine
		if n := v.NodeByUID(i.NodeUID); n != nil && needsOtherKeys {
			if lack := core.MissingFeature(n, []string{model.FeatureVolumeKeys}); lack != "" {
				return model.Errorf(model.Conflict, "node %s: %s", n.ID, describeStayingKeys(name, lack))
			}
		}
		w.VolumeRecord(record, "instance "+i.Name+" has taken it over")
	}
	return nil
}

// withNewOwner returns a copy of a record in which an instance has taken the volume over.
func withNewOwner(v View, record *model.VolumeRecord, i *model.Instance, now time.Time) *model.VolumeRecord {
	holder := keyHolder(record)
	if hasKeysOfOwner(record) {
		holder = record.Machine
	}
	next := record.Clone()
	next.Machine = MachineOf(v, i)
	next.Origin.Machine, next.Origin.TakenOverBy = holder, model.MachineIdentity{}
	takeover := model.VolumeTakeover{From: record.Machine, At: now}
	takeover.Instance, takeover.Generation = i.ID, i.Generation
	if i.Status != model.Provisioning {
		takeover.Generation++
	}
	if hasSameKeys(v, record, holder, i.SSHKeys()) {
		takeover.SameKeysAs = holder
		next.Origin.Machine = next.Machine
	}
	next.Origin.Takeover = takeover
	return next
}

// TakeoverOf returns the last change of a volume's owner, or the zero value.
func TakeoverOf(v View, name string) model.VolumeTakeover {
	v.Scope = state.Scope{}
	return core.ValueOrZero(v.VolumeRecord(name)).Origin.Takeover
}

// PredatesTakeover reports whether a backup of a volume is from before its owner took it over. backup may be nil.
func PredatesTakeover(v View, name string, backup *model.VolumeBackup) bool {
	at := TakeoverOf(v, name).At
	return backup != nil && !at.IsZero() && ProvenanceOf(backup).TakenOverAt.Before(at)
}

// takeoverWarnings names the volumes that an instance has taken over, until it has started with them.
func takeoverWarnings(v View, i *model.Instance) (warnings []model.Warning) {
	for _, name := range NamesOf(i.Volumes) {
		takeover := TakeoverOf(v, name)
		isStarting := i.Generation == takeover.Generation && i.StartedAt == nil
		hasStarted := i.Generation >= takeover.Generation && !isStarting
		if takeover.Instance != i.ID || hasStarted {
			continue
		}
		warning := takeoverWarning(v, i.Name, takeover.From, name)
		if needsKeys(v, i, name, sourceOf(v, name)) {
			warning.Message += ", and replaces the ssh keys in it at its start"
		}
		warnings = append(warnings, warning)
	}
	return warnings
}

func takeoverWarning(v View, instance string, from model.MachineIdentity, volume string) model.Warning {
	return model.Warning{
		Code:        model.WarnVolumeTakenOver,
		Message:     fmt.Sprintf("%s takes over the volume %s from %s", instance, volume, describeOther(v, instance, from)),
		Avoid:       "detach it with --remove-volume " + volume + ", and attach it to the instance that is to own it",
		Acknowledge: "do nothing",
	}
}
