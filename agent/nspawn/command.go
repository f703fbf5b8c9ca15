package nspawn

import (
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// planPayload records what runs in a machine.
func planPayload(r *machine.Record, img image.Image) {
	if img.OCI == nil {
		r.Command, r.Boot = payload(r.Spec, img)
		return
	}
	c := &img.OCI.Config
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

// payload returns the command to run: that of the specification, else the image's init, else idle.
func payload(spec driver.Spec, img image.Image) (command []string, boot bool) {
	switch {
	case len(spec.Command) > 0:
		return spec.Command, false
	case img.Boot:
		return nil, true
	case img.Init != "":
		return []string{img.Init}, false
	}
	return idle(machine.Rootfs(img.Path)), false
}
