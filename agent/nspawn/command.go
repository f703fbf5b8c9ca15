package nspawn

import (
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// planPayload records what runs in a machine. Its process 1 is systemd if it boots, and otherwise muster-init.
func planPayload(r *machine.Record, img image.Image) {
	if img.OCI == nil {
		planSystemImage(r, img)
	} else {
		planContainerImage(r, img)
	}
	if r.Spec.Rescue {
		r.Command, r.Boot = nil, false
	}
	if !r.Boot && r.Init == nil {
		r.Init = &machine.InitPlan{System: !dropsSysAdmin(r.Spec)}
	}
}

// hasEntrypoint reports whether muster-init would start a command in a machine. The init of a system image is no
// such command, because it never ends.
func hasEntrypoint(spec driver.Spec, img image.Image) bool {
	if img.OCI == nil && len(spec.Command) == 0 {
		return false
	}
	r := machine.Record{Spec: spec}
	planPayload(&r, img)
	return !r.Boot && len(r.Command) > 0
}

// dropsSysAdmin reports whether a system image is to run as a container, with Docker's capabilities.
func dropsSysAdmin(spec driver.Spec) bool {
	return spec.Runtime.DroppedCapabilities()&model.SysAdmin != 0
}

// planSystemImage chooses the command of the specification, else the image's init, else none.
func planSystemImage(r *machine.Record, img image.Image) {
	switch {
	case len(r.Spec.Command) > 0:
		r.Command = r.Spec.Command
	case img.Boot:
		r.Boot = true
	case img.Init != "":
		r.Command = []string{img.Init}
	}
}

func planContainerImage(r *machine.Record, img image.Image) {
	c := &img.OCI.Config
	r.ImageVolumes = c.Volumes
	r.Lower, r.Command = img.Lower, c.Run(r.Spec.Entrypoint, r.Spec.Command)
	if r.Boot = img.Boot && model.IsSystemd(r.Command); r.Boot {
		r.Command = r.Command[1:]
		return
	}
	r.Init = &machine.InitPlan{Env: img.OCI.Env, User: c.User, Dir: c.Dir, StopSignal: c.StopSignal}
	if r.Spec.Idle {
		r.Command = nil
	}
}
