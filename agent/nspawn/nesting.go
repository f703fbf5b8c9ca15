package nspawn

import (
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// checkNesting refuses a new instance on which nesting would have no effect. One that has run before starts without it:
// the setting may have been changed long ago, and must not cause an outage at the next reboot of the node.
func (d *Driver) checkNesting(r machine.Record) error {
	if !r.Spec.Nesting || r.HasNesting() || r.Spec.Rescue {
		return nil
	}
	if root := r.Spec.Root; root != nil && !root.New {
		d.opts.Logger.Warn("an instance starts without nesting, because it does not boot systemd", "instance", r.Spec.Instance)
		return nil
	}
	return model.Errorf(model.Invalid, "nesting needs a system that boots systemd: use an image of "+
		"muster image build-debian, or run muster instance update %s --nesting=false", r.Spec.Instance)
}
