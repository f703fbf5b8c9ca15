// Command init is muster-init, the first program of each instance. It reaps orphans, forwards signals, and starts
// the entrypoint, services and commands for their supervisors; see package pid1.
//
// It is static and small, and it decides nothing: supervisors resolve users and programs, and write the policy.
package main

import (
	"os"
	"runtime"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// starterArgument makes the program the starter of one process. Its place and the capabilities to drop follow.
const starterArgument = "start"

func main() {
	runtime.GOMAXPROCS(1)
	var err error
	switch {
	case len(os.Args) == 4 && os.Args[1] == starterArgument:
		start(os.Args[2], os.Args[3])
	case os.Getpid() != 1:
		_, _ = os.Stderr.WriteString("muster-init runs only as process 1 of an instance\n")
		os.Exit(2)
	case len(os.Args) == 2 && os.Args[1] == pid1.Setup:
		err = confine()
	case len(os.Args) == 2 && os.Args[1] == pid1.Boot:
		err = boot()
	default:
		err = serve()
	}
	if err != nil {
		_, _ = os.Stderr.WriteString("muster-init: " + err.Error() + "\n")
	}
	os.Exit(125)
}
