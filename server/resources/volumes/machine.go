package volumes

import (
	"crypto/rand"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// NewMachine returns the identity of a persistent instance that continues no other.
func NewMachine(name string) model.MachineIdentity {
	return model.MachineIdentity{ID: rand.Text(), Name: name}
}

// ContinuedMachine returns the identity that the launch of an existing root under a name continues, or the zero value.
func ContinuedMachine(v View, root, name string) model.MachineIdentity {
	if previous := OwningMachine(v, root); IsRoot(v, root) && previous.Name == name {
		return previous
	}
	return model.MachineIdentity{}
}

// MachineOf returns the identity of a persistent instance, and the zero value for any other.
func MachineOf(v View, i *model.Instance) model.MachineIdentity {
	if i.Root == nil {
		return model.MachineIdentity{}
	}
	if i.Root.Identity != "" {
		return model.MachineIdentity{ID: i.Root.Identity, Name: i.Name}
	}
	if recorded := ContinuedMachine(v, i.Root.Volume, i.Name); recorded.ID != "" {
		return recorded
	}
	return state.UnrecordedMachine(i.Name)
}

// OwningMachine returns the persistent instance that owns a volume, or the zero value. It ignores the scope.
func OwningMachine(v View, name string) model.MachineIdentity {
	return state.OwningMachine(v.Unrestricted().VolumeRecord(name))
}

// OwnedBy returns the existing volumes that belong to a persistent instance, sorted.
func OwnedBy(v View, i *model.Instance) []string {
	names := []string{}
	for record := range state.RecordsThat(v, state.OfMachine(MachineOf(v, i))) {
		if Exists(v, record.Name) {
			names = append(names, record.Name)
		}
	}
	return names
}

// IsSharedBy reports whether something else uses a volume of an instance, or another instance owns it that exists or has
// taken it from this one.
func IsSharedBy(v View, i *model.Instance, name string) bool {
	owner, self := OwningMachine(v, name), MachineOf(v, i)
	if self.ID != "" && owner != self && TakeoverOf(v, name).From == self {
		return true
	}
	for other := range v.InstancesNamed(owner.Name) {
		if other.ID != i.ID && state.IsPersistent(other) && MachineOf(v, other) == owner {
			return true
		}
	}
	return IsShared(v, name)
}

// NoteInstanceVolumes records the owners and the nodes of a persistent instance's volumes. From then on, it gets no
// empty volume in the place of one.
func NoteInstanceVolumes(w *Writes, i *model.Instance) {
	if i.Root == nil {
		return
	}
	w.Then(func(v View, w *Writes) error {
		for _, name := range NamesOf(i.Volumes) {
			ChangeRecord(v, w, name, "a persistent instance uses it", func(record *model.VolumeRecord) {
				if name == i.Root.Volume {
					noteInheritedKeys(record, i, MachineOf(v, i))
					record.Owner = state.InstancePrefix + i.Name
				}
				if name == i.Root.Volume || isFirstWriter(v, i, name) {
					record.Machine = MachineOf(v, i)
				}
				if AwaitsCreation(v, name) {
					record.Origin, record.Moment = model.VolumeOrigin{}, "" // of a removed volume
				}
				UpdateHome(v, record)
			})
		}
		return nil
	})
}

// isFirstWriter reports whether a persistent instance writes to a volume that has no owner and no other such writer.
func isFirstWriter(v View, i *model.Instance, name string) bool {
	writes := func(m model.VolumeMount) bool { return m.Name == name && !m.ReadOnly }
	if AnyOwnerOf(v, name) != "" || !slices.ContainsFunc(i.Volumes, writes) {
		return false
	}
	return !slices.ContainsFunc(state.PersistentWriters(v, name), func(other *model.Instance) bool { return other.ID != i.ID })
}

// NoteOwnerOfCopy gives a kept copy of a persistent instance's volume the owner and the origin of that volume.
func NoteOwnerOfCopy(w *Writes, original, name string) {
	NoteCopyOfRoot(w, original, name)
	w.Then(func(v View, w *Writes) error {
		source := base.ValueOrZero(v.VolumeRecord(original))
		ChangeRecord(v, w, name, "it is a copy of "+original, func(record *model.VolumeRecord) {
			record.Machine, record.Origin = source.Machine, source.Origin
		})
		return nil
	})
}

// HasMachineData reports whether a record ties its name to a persistent instance.
func HasMachineData(record *model.VolumeRecord) bool {
	return state.OwningMachine(record).ID != "" || record.Origin.Volume != ""
}

// disown frees the name of a removed volume for another owner. Its backups stay hidden from the keys of projects, as a
// restored copy is. record must be a copy, and not that of a root.
func disown(record *model.VolumeRecord) {
	if record.Machine.ID != "" {
		record.Origin = model.VolumeOrigin{Volume: record.Name, Machine: keyHolder(record)}
	} else if record.Owner != "" {
		record.Origin = model.VolumeOrigin{}
	}
	record.Owner, record.Machine = "", model.MachineIdentity{}
}
