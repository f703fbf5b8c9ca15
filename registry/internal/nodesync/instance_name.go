package nodesync

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
)

// reportedName returns the name of an instance that was found on a node: its name at launch, or the name of its machine
// when the agent does not know it. A former id is not used, because it may belong to another instance now.
func reportedName(machine *model.InstanceReportInput) string {
	if machine.Name == string(machine.ID) {
		return machine.Machine
	}
	return cmp.Or(machine.Name, machine.Machine)
}

// applyReportedName returns an instance with the name that its agent reports, if it was found before its agent was
// upgraded to a version that reports names.
func applyReportedName(w *Writes, instance *model.Instance, machine *model.InstanceReportInput) *model.Instance {
	name := reportedName(machine)
	if instance.Name != instance.Machine || machine.Machine != instance.Machine || name == instance.Name {
		return instance
	}
	next := instance.Clone()
	next.Name = name
	w.Assign(next, "its node reported its name")
	return next
}
