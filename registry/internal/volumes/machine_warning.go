package volumes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// PlanMounts returns the warnings that an instance would have about the volumes of other persistent instances.
func PlanMounts(v View, in model.PlanMountsInput) ([]model.Warning, error) {
	if err := model.CheckVolumeMounts("volumes", in.Volumes); err != nil {
		return nil, err
	}
	self := ContinuedMachine(v, in.RootVolume, in.Name)
	self.Name = cmp.Or(model.Printable(in.Name, model.MaxNameBytes), "the instance")
	var warnings []model.Warning
	for _, m := range in.Volumes {
		if warning, applies := otherMachineWarning(v, self, m); applies {
			warnings = append(warnings, warning)
		}
	}
	return warnings, nil
}

// otherMachineWarnings names the volumes of other persistent instances that an instance mounts without "shared".
func otherMachineWarnings(v View, i *model.Instance) (warnings []model.Warning) {
	self := model.MachineIdentity{ID: MachineOf(v, i).ID, Name: i.Name}
	_, mounts := model.SplitRoot(i.Volumes)
	for _, m := range mounts {
		if warning, applies := otherMachineWarning(v, self, m); applies {
			own := model.VolumeMount{Name: "NEW-NAME", Path: m.Path}
			warning.Avoid = replacementAdvice(i, own)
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
	isVisible := v.Scope.All() || slices.ContainsFunc(HoldingNodes(v, m.Name), v.Scope.SeesNode)
	if other.ID == "" || !isVisible {
		return model.Warning{}, false
	}
	access, owner := "write to", "instance "+other.Name
	if m.ReadOnly {
		access = "read"
	}
	if other.Name == self.Name {
		owner = "an earlier " + owner
	}
	if !v.Scope.All() {
		owner = "another instance"
	}
	return model.Warning{
		Code:        model.WarnVolumeShared,
		Message:     fmt.Sprintf("%s can %s the data of %s in the volume %s", self.Name, access, owner, m.Name),
		Avoid:       "give its volume another name",
		Acknowledge: sharedAdvice(m),
	}, true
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
