package nspawn

import (
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// planCapabilities records which capabilities a machine gets. It refuses to add a dropped capability.
func (d *Driver) planCapabilities(r *machine.Record) error {
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	if refused := added & d.opts.DropCapabilities; refused != 0 {
		return model.Errorf(model.Forbidden, "this node allows no instance the capability %s: launch it on another "+
			"node, or change --drop-capability of the agent", strings.Join(refused.Names(), ", "))
	}
	if !r.IsContainer() {
		r.Dropped = d.opts.DropCapabilities
	} else {
		r.Init.Keep = (model.DefaultCapabilities | added) &^ d.opts.DropCapabilities
		r.Init.Forbidden = d.opts.DropCapabilities
	}
	return nil
}
