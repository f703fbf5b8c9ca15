package machine

import (
	"strconv"

	"github.com/muster-cloud/muster/model"
)

// OfPrograms returns which of the capabilities of a machine's process 1 its programs get.
func (r Record) OfPrograms(set model.CapabilitySet) model.CapabilitySet {
	if !r.IsContainer() || r.Init.Keep == 0 { // 0: the record is damaged
		return set
	}
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	return set & r.Init.Keep &^ (r.Spec.Runtime.DroppedCapabilities() &^ added)
}

// CapabilitiesOf returns the bounding set of a process; none if it has ended.
func CapabilitiesOf(p Process) model.CapabilitySet {
	set, _ := strconv.ParseUint(StatusField(p.PID, "CapBnd"), 16, 64)
	return model.CapabilitySet(set)
}
