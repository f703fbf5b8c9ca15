package nodesync

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
)

// reportedName returns the name of an instance that was found on a node: its name at launch, or the name of its machine
// when the agent does not know it. A former id is not used, because it may belong to another instance now.
func reportedName(m *model.InstanceReportInput) string {
	if m.Name == string(m.ID) {
		return m.Machine
	}
	return cmp.Or(m.Name, m.Machine)
}

// applyReportedName returns an instance with the name that its agent reports, if it was found before its agent was upgraded to a
// version that reports names.
func applyReportedName(w *Writes, i *model.Instance, m *model.InstanceReportInput) *model.Instance {
	name := reportedName(m)
	if i.Name != i.Machine || m.Machine != i.Machine || name == i.Name {
		return i
	}
	next := i.Clone()
	next.Name = name
	w.Assign(next, "its node reported its name")
	return next
}
