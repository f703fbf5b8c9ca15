package nspawn

import (
	"fmt"
	"os"
	"slices"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
)

// Shim is the hidden command `muster shim VERB DIR`: the supervisor of a machine, or of a process in one. It returns
// the exit status. Standard input has to be the lock file, and standard output a pipe to the agent. reached is called
// after each step of a machine's supervisor, unless it is nil.
func Shim(args []string, reached failpoint.Hook) int {
	verbs := []string{
		supervisor.VerbRun, supervisor.VerbUnit, supervisor.VerbAdopt, supervisor.VerbEnd,
		supervisor.VerbService, supervisor.VerbServiceAdopt, supervisor.VerbServiceEnd,
		supervisor.VerbExec, supervisor.VerbInstall,
		verbNet, verbIngress, verbTunnel, verbShutdown,
	}
	if len(args) != 2 || !slices.Contains(verbs, args[0]) {
		fmt.Fprintln(os.Stderr, "shim is for the agent's own use")
		return 2
	}
	if err := runVerb(args[0], args[1], reached); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func runVerb(verb, dir string, reached failpoint.Hook) error {
	nameProcess(verb)
	switch verb {
	case verbNet:
		return runNet(dir)
	case verbTunnel:
		return runTunnel(dir)
	case verbIngress:
		return runIngress(dir)
	case verbShutdown:
		return runShutdown(dir)
	}
	return supervisor.Run(verb, dir, reached)
}

// nameProcess sets the name that ps shows. A program that is executed through a descriptor would have its number.
func nameProcess(verb string) {
	name := shim.Name
	if verb == verbNet || verb == verbIngress || verb == verbTunnel {
		name = "muster-" + verb
	}
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0) // it works under any name
}
