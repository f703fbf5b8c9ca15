package supervisor

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// VerbExec runs a command until it ends or the agent disconnects. Its standard descriptors are those of the command.
const VerbExec = "exec"

// controlFD is the socket to the agent, for reports about the command. When the agent closes it, the command is killed.
const controlFD = 4

// The descriptors of a pid1.InputHold.
const inputPipeFD, inputLinkFD = 5, 6

// execute runs a command in a machine. If the agent disconnects, it kills the command and everything that it started.
func execute(string) error {
	var o machine.ExecOrder
	if err := readOrder(&o); err != nil {
		return err
	}
	unix.CloseOnExec(controlFD)
	control := os.NewFile(controlFD, "control")
	defer control.Close()
	if o.HoldsInput {
		unix.CloseOnExec(inputPipeFD)
		unix.CloseOnExec(inputLinkFD)
		// The goroutine ends with the program.
		go pid1.InputHold{Pipe: inputPipeFD, Link: os.NewFile(inputLinkFD, "agent")}.Release()
	}
	swallowed := make(chan os.Signal, 1)
	signal.Notify(swallowed, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)

	here, err := cgroup.Here() // the agent's group, because this process ends with the agent
	if err != nil {
		return err
	}
	return o.Run([3]*os.File{os.Stdin, os.Stdout, os.Stderr}, control, here)
}
