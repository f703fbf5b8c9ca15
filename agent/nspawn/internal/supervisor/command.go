package supervisor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// nspawnArguments returns systemd-nspawn's command line.
func nspawnArguments(r machine.Record, root string) []string {
	args := []string{
		"--quiet", "--keep-unit", fmt.Sprintf("--register=%t", r.Register),
		"--directory=" + root, "--machine=" + r.Spec.Machine,
		"--hostname=" + machine.Hostname(r.Spec),
		"--link-journal=no", "--resolv-conf=off", "--timezone=off",
		"--oom-score-adj=500", // the kernel kills a machine before its supervisor or the agent
	}
	if r.Spec.Addr == "" {
		args = append(args, "--private-network")
	} else {
		args = append(args, "--network-namespace-path="+network.Namespace(r.Spec.Machine))
	}
	args = slices.Concat(args, bindArguments(r), capabilityArguments(r))
	if r.Init != nil {
		return slices.Concat(args, initArguments(r), tmpfsArguments(r, machine.Rootfs(root)),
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

// capabilityArguments returns the arguments of systemd-nspawn that change its default. muster-init drops its own.
func capabilityArguments(r machine.Record) (args []string) {
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	for _, name := range added.Names() {
		args = append(args, "--capability=CAP_"+name)
	}
	for _, name := range r.Dropped.Names() {
		args = append(args, "--drop-capability=CAP_"+name)
	}
	return args
}
