package volumes

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// takesOver reports whether a persistent instance becomes the owner of a volume if a launch or an update names a mount.
func takesOver(v View, self model.MachineIdentity, m model.VolumeMount) bool {
	if self.ID == "" || m.Name == "" || m.ReadOnly || m.Shared {
		return false
	}
	if v.Scope.Project() != "" || !isOnVisibleNode(v, m.Name) {
		return false
	}
	whole := v.Unrestricted()
	owner := OwningMachine(whole, m.Name)
	if owner.ID == "" || owner == self || IsRoot(whole, m.Name) || len(ClaimantsOf(whole, m.Name)) > 0 {
		return false
	}
	for user := range state.InstancesWith(whole, m.Name) {
		if IsMounted(user, m.Name) && MachineOf(whole, user) != self {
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
	whole := v.Unrestricted()
	for _, name := range names {
		record := withNewOwner(whole, whole.VolumeRecord(name), i, state.Stamp(now))
		needsOtherKeys := keyHolder(record) != record.Machine
		if n := whole.NodeByUID(i.NodeUID); n != nil && needsOtherKeys {
			if lack := whyAgentKeepsKeys(n, i); lack != "" {
				return model.Errorf(model.Conflict, "node %s: %s", n.ID, describeStayingKeys(name, lack))
			}
		}
		w.VolumeRecord(record, "instance "+i.Name+" has taken it over")
	}
	return nil
}

// holderAtTakeover returns the instance whose ssh keys a new owner finds in the volume of a record.
func holderAtTakeover(record *model.VolumeRecord) model.MachineIdentity {
	if hasKeysOfOwner(record) {
		return record.Machine
	}
	return keyHolder(record)
}

// keepsKeys reports whether the ssh keys in a volume stay valid if an instance takes it over. They do if the instance
// is known to admit the same keys anyway.
func keepsKeys(v View, record *model.VolumeRecord, i *model.Instance) bool {
	holder := holderAtTakeover(record)
	isOwn := holder == MachineOf(v, i) // the volume returns before its next owner has started with it
	return isOwn || admitsKeysOf(v, i, record, holder)
}

// withNewOwner returns a copy of a record in which an instance has taken the volume over.
func withNewOwner(v View, record *model.VolumeRecord, i *model.Instance, now time.Time) *model.VolumeRecord {
	holder := holderAtTakeover(record)
	next := record.Clone()
	next.Machine = MachineOf(v, i)
	next.Origin.Machine, next.Origin.TakenOverBy = holder, model.MachineIdentity{}
	takeover := model.VolumeTakeover{From: record.Machine, At: now}
	takeover.Instance, takeover.Generation = i.ID, i.Generation
	if i.Status != model.Provisioning {
		takeover.Generation++
	}
	if keepsKeys(v, record, i) {
		takeover.SameKeysAs = holder
		next.Origin.Machine = next.Machine
	}
	next.Origin.Takeover = takeover
	return next
}

// TakeoverOf returns the last change of a volume's owner, or the zero value.
func TakeoverOf(v View, name string) model.VolumeTakeover {
	return base.ValueOrZero(v.Unrestricted().VolumeRecord(name)).Origin.Takeover
}

// PredatesTakeover reports whether a backup of a volume is from before its owner took it over. backup may be nil.
func PredatesTakeover(v View, name string, backup *model.VolumeBackup) bool {
	at := TakeoverOf(v, name).At
	return backup != nil && !at.IsZero() && ProvenanceOf(backup).TakenOverAt.Before(at)
}

// takeoverWarnings names the volumes that an instance has taken over, and the copies of other instances' volumes, until
// it has started with them.
func takeoverWarnings(v View, i *model.Instance) (warnings []model.Warning) {
	for _, name := range NamesOf(i.Volumes) {
		record, takeover := recordOf(v, name), TakeoverOf(v, name)
		isStarting := i.Generation == takeover.Generation && i.StartedAt == nil
		hasStarted := i.Generation >= takeover.Generation && !isStarting
		if takeover.Instance != i.ID || hasStarted {
			if warning, applies := copyWarning(v, i, record); applies && i.Status != model.Running {
				warnings = append(warnings, warning)
			}
			continue
		}
		warning := takeoverWarning(v, i.Name, takeover.From, name)
		if needsKeys(v, i, record, sourceOf(record)) {
			addKeyChange(&warning, i, i.Volumes[slices.IndexFunc(i.Volumes, isOfVolume(name))].Path)
		}
		warnings = append(warnings, warning)
	}
	return warnings
}

func isOfVolume(name string) func(model.VolumeMount) bool {
	return func(m model.VolumeMount) bool { return m.Name == name }
}

// addKeyChange says in the warning of a takeover what happens to the ssh keys in a volume that is mounted at a path.
func addKeyChange(warning *model.Warning, i *model.Instance, path string) {
	if len(i.SSHKeys()) > 0 {
		warning.Message += ", and replaces the ssh keys in it at its start"
		return
	}
	warning.Message += ", and sets the ssh keys in it aside at its start, which can lock out a user who has no other " +
		"key. " + describeKeyReturn(i.Name, path)
}

// addPlannedKeyChange is addKeyChange for a launch, whose ssh keys a plan does not know.
func addPlannedKeyChange(warning *model.Warning, instance, path string) {
	warning.Message += ". Unless it has the same ssh keys, it sets those in the volume aside, " +
		"which can lock out a user who has no other key"
	warning.Acknowledge += ". " + describeKeyReturn(instance, path)
}

// describeKeyReturn has the command that undoes the renaming of the authorized_keys files below a path. The command
// keeps the keys that were added since.
func describeKeyReturn(instance, path string) string {
	const merge = `cat "${0%.*}" >>"$0" 2>/dev/null; mv "$0" "${0%.*}"`
	find := []string{"find", path + "/", "-type", "f", "-name", "authorized_keys*.before-clone"}
	find = append(find, "-exec", "sh", "-c", merge, "{}", ";")
	return fmt.Sprintf("To bring the keys back after the start, run muster exec %s --tools -- %s",
		instance, phrase.Words(find))
}

func takeoverWarning(v View, instance string, from model.MachineIdentity, volume string) model.Warning {
	return model.Warning{
		Code:    model.WarnVolumeTakenOver,
		Message: fmt.Sprintf("%s takes over the volume %s from %s", instance, volume, describeOther(v, instance, from)),
		Avoid:   "detach it with --remove-volume " + volume + ", and attach it to the instance that is to own it",
	}
}
