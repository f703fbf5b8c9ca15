package volumes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// PlanMounts returns the warnings that an instance would have about the volumes of other persistent instances.
func PlanMounts(v View, in model.PlanMountsInput) ([]model.Warning, error) {
	if err := model.CheckVolumeMounts("volumes", in.Volumes); err != nil {
		return nil, err
	}
	self, mayChange := plannedMachine(v, in)
	self.Name = cmp.Or(model.Printable(in.Name, model.MaxNameBytes), "the instance")
	var warnings []model.Warning
	for _, m := range in.Volumes {
		if mayChange && takesOver(v, self, m) {
			warnings = append(warnings, plannedTakeoverWarning(v, in, self.Name, m))
		} else if warning, applies := otherMachineWarning(v, self, m); applies {
			warnings = append(warnings, warning)
		} else if warning, applies := plannedCopyWarning(v, in, self, m); applies && mayChange {
			warnings = append(warnings, warning)
		}
	}
	return warnings, nil
}

// plannedTakeoverWarning also says what happens to the ssh keys. A plan lacks those of a launch, so the warning for a
// new instance states the condition.
func plannedTakeoverWarning(v View, in model.PlanMountsInput, name string, m model.VolumeMount) model.Warning {
	warning := takeoverWarning(v, name, OwningMachine(v, m.Name), m.Name)
	whole := v.Unrestricted()
	record := whole.VolumeRecord(m.Name)
	withoutKeys := &model.Instance{Root: &model.InstanceRoot{Volume: in.RootVolume, Fill: !Exists(whole, in.RootVolume)}}
	switch i := plannedInstance(whole, in); {
	case i != nil && keepsKeys(whole, record, i):
	case i != nil:
		addKeyChange(&warning, i, m.Path)
	case hasRootOf(whole, withoutKeys, holderAtTakeover(record)):
		warning.Message += ". If it has other ssh keys, they replace those in the volume"
	default:
		addPlannedKeyChange(&warning, name, m.Path)
	}
	return warning
}

// plannedInstance returns the persistent instance of a plan, or nil if the plan is for a launch.
func plannedInstance(v View, in model.PlanMountsInput) *model.Instance {
	for i := range v.InstancesNamed(in.Name) {
		if state.IsPersistent(i) && i.Root.Volume == in.RootVolume {
			return i
		}
	}
	return nil
}

// plannedMachine returns the identity of the instance of a plan, and whether its mounts may change now.
func plannedMachine(v View, in model.PlanMountsInput) (_ model.MachineIdentity, mayChange bool) {
	if in.RootVolume == "" {
		return model.MachineIdentity{}, true
	}
	if i := plannedInstance(v, in); i != nil {
		return MachineOf(v, i), state.IsAtRest(i)
	}
	if continued := ContinuedMachine(v, in.RootVolume, in.Name); continued.ID != "" && Exists(v, in.RootVolume) {
		return continued, true
	}
	return NewMachine(in.Name), true
}

// otherMachineWarnings names the volumes of other persistent instances that an instance mounts without "shared".
func otherMachineWarnings(v View, i *model.Instance) (warnings []model.Warning) {
	self := model.MachineIdentity{ID: MachineOf(v, i).ID, Name: i.Name}
	_, mounts := model.SplitRoot(i.Volumes)
	for _, m := range mounts {
		if warning, applies := otherMachineWarning(v, self, m); applies {
			own := model.VolumeMount{Name: "NEW-NAME", Path: m.Path}
			warning.Avoid = replacementAdvice(i, own)
			if takesOver(v, self, m) {
				warning.Message += ", and any ssh keys in it stay valid"
				warning.Acknowledge = fmt.Sprintf("take it over: stop %s, and run muster instance update %[1]s --volume %s",
					i.Name, m.FlagValue())
			}
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

func replacementAdvice(i *model.Instance, m model.VolumeMount) string {
	return fmt.Sprintf("run muster instance update %s --remove-volume %s --volume %s while it is stopped",
		i.Name, m.Path, m.FlagValue())
}

func otherMachineWarning(v View, self model.MachineIdentity, m model.VolumeMount) (_ model.Warning, applies bool) {
	if m.Name == "" || m.Shared {
		return model.Warning{}, false
	}
	other := otherMachine(v, self, m.Name)
	if other.ID == "" || !isOnVisibleNode(v, m.Name) {
		return model.Warning{}, false
	}
	access, owner := "write to", describeOther(v, self.Name, other)
	if m.ReadOnly {
		access = "read"
	}
	warning := model.Warning{
		Code:        model.WarnVolumeShared,
		Message:     fmt.Sprintf("%s can %s the data of %s in the volume %s", self.Name, access, owner, m.Name),
		Avoid:       "give its volume another name",
		Acknowledge: sharedAdvice(m),
	}
	if self.ID != "" && !m.ReadOnly {
		warning.Acknowledge += fmt.Sprintf("; or, to hand it over, detach it from %s, and then attach it again", owner)
	}
	return warning, true
}

func isOnVisibleNode(v View, name string) bool {
	return v.Scope.All() || slices.ContainsFunc(HoldingNodes(v, name), v.Scope.SeesNode)
}

// describeOther names a persistent instance in a sentence about the instance with the name self.
func describeOther(v View, self string, other model.MachineIdentity) string {
	switch {
	case !v.Scope.All():
		return "another instance"
	case other.Name == self:
		return "an earlier instance " + other.Name
	}
	return "instance " + other.Name
}

// otherMachine returns the owner of a volume unless that is self. A volume that instances shared before release 0.8.0
// has no owner, and then any other writer counts.
func otherMachine(v View, self model.MachineIdentity, name string) model.MachineIdentity {
	candidates := []model.MachineIdentity{OwningMachine(v, name)}
	if AnyOwnerOf(v, name) == "" {
		for _, writer := range state.PersistentWriters(v, name) {
			candidates = append(candidates, MachineOf(v, writer))
		}
	}
	return cmp.Or(slices.DeleteFunc(candidates, func(other model.MachineIdentity) bool { return other == self })...)
}
