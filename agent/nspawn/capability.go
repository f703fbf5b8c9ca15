package nspawn

import (
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// planCapabilities records which capabilities a machine gets. It refuses to add a dropped capability.
func (d *Driver) planCapabilities(r *record) error {
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	if refused := added & d.opts.DropCapabilities; refused != 0 {
		return model.Errorf(model.Forbidden, "this node allows no instance the capability %s: launch it on another "+
			"node, or change --drop-capability of the agent", strings.Join(refused.Names(), ", "))
	}
	if r.Init == nil {
		r.Dropped = d.opts.DropCapabilities
	} else {
		r.Init.Keep = (model.DefaultCapabilities | added) &^ d.opts.DropCapabilities
		r.Init.Forbidden = d.opts.DropCapabilities
	}
	return nil
}

// ofPrograms returns which of the capabilities of a machine's process 1 its programs get.
func (r record) ofPrograms(set model.CapabilitySet) model.CapabilitySet {
	if r.Init == nil || r.Init.Keep == 0 { // 0: the record is damaged
		return set
	}
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	return set & r.Init.Keep &^ (r.Spec.Runtime.DroppedCapabilities() &^ added)
}

// capabilityArguments returns the arguments of systemd-nspawn that change its default. muster-init drops its own.
func (r record) capabilityArguments() (args []string) {
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	for _, name := range added.Names() {
		args = append(args, "--capability=CAP_"+name)
	}
	for _, name := range r.Dropped.Names() {
		args = append(args, "--drop-capability=CAP_"+name)
	}
	return args
}

// capabilitiesOf returns the bounding set of a process; none if it has ended.
func capabilitiesOf(p process) model.CapabilitySet {
	set, _ := strconv.ParseUint(statusField(p.PID, "CapBnd"), 16, 64)
	return model.CapabilitySet(set)
}
