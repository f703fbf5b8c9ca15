package nspawn

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// planPayload records what runs in a machine.
func (r *record) planPayload(img image.Image) {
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
	r.Init = &initPlan{Env: img.OCI.Env, User: c.User, Dir: c.Dir, StopSignal: c.StopSignal}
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
	return idle(rootfs(img.Path)), false
}

// arguments returns systemd-nspawn's command line.
func (r record) arguments(root string) []string {
	args := []string{
		"--quiet", "--keep-unit", fmt.Sprintf("--register=%t", r.Register),
		"--directory=" + root, "--machine=" + r.Spec.Machine,
		"--hostname=" + hostname(r.Spec),
		"--link-journal=no", "--resolv-conf=off", "--timezone=off",
		"--oom-score-adj=500", // the kernel kills a machine before its supervisor or the agent
	}
	if r.Spec.Addr == "" {
		args = append(args, "--private-network")
	} else {
		args = append(args, "--network-namespace-path="+network.Namespace(r.Spec.Machine))
	}
	args = slices.Concat(args, r.bindArguments(), r.capabilityArguments())
	if r.Init != nil {
		return slices.Concat(args, r.initArguments(), r.tmpfsArguments(rootfs(root)),
			[]string{"--", pid1.Program, pid1.Setup})
	}
	// Set-user-id programs give no privileges; the same holds for services.
	args = append(args, "--no-new-privileges=yes")
	if r.Boot {
		// With a pipe, the output would be lost: systemd writes to /dev/console, which only a terminal provides.
		args = append(args, "--console=read-only", "--boot", "--notify-ready=yes")
	} else {
		args = append(args, "--console=pipe", "--as-pid2")
	}
	if settings(r.Spec.Env) == "" {
		for _, name := range slices.Sorted(maps.Keys(r.Spec.Env)) {
			args = append(args, "--setenv="+name+"="+r.Spec.Env[name])
		}
	}
	return append(append(args, "--"), r.Command...)
}

// settings returns a settings file with the environment, because every user of the host can read command lines. It
// returns "" if there is no environment, or if a value has a line break, which such a file cannot contain.
func settings(env map[string]string) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if strings.ContainsAny(name+env[name], "\n\r") {
			return ""
		}
		// Only quotes are special. To contain one, the quoted text ends and continues: 'it'"'"'s'.
		fmt.Fprintf(&text, "Environment='%s'\n", strings.ReplaceAll(name+"="+env[name], "'", `'"'"'`))
	}
	if text.Len() == 0 {
		return ""
	}
	return "[Exec]\n" + text.String()
}
