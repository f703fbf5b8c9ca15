package nspawn

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// ownProcesses is the room above Runtime.PidsLimit for the threads of muster-init and the supervisors, and for
// commands.
const ownProcesses = 256

// planSettings records what the runtime settings of a machine need from the node. It refuses a setting without an
// effect.
func (d *Driver) planSettings(r *machine.Record) (err error) {
	s := r.Spec.Runtime
	if s.PidsLimit != nil {
		r.Limits.Processes = max(r.Limits.Processes, *s.PidsLimit+ownProcesses)
	}
	if r.Boot && dropsSysAdmin(r.Spec) {
		return model.Errorf(model.Invalid, "the image %s boots systemd, which needs SYS_ADMIN, and this instance lacks it: "+
			"pass --user-namespace, or --user-namespace=false to let root in the instance control the node", r.Spec.Image)
	}
	if names := s.ContainerOnly(); !r.IsContainer() && len(names) > 0 {
		return model.Errorf(model.Invalid, "the image %s is a system image or boots systemd: leave out %s, "+
			"or use a container image", r.Spec.Image, strings.Join(names, ", "))
	}
	for _, entry := range s.Tmpfs {
		at, _, _ := model.ParseTmpfs(entry) // validated
		if slices.ContainsFunc(r.Binds, func(b machine.Bind) bool { return b.At == at }) {
			return model.Errorf(model.Invalid, "%s has both a volume and a tmpfs: leave one out; "+
				"for a VOLUME of an app's image, add --temporary-volume %[1]s", at)
		}
	}
	r.Devices, err = d.findDevices(s.Devices)
	return err
}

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
