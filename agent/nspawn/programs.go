package nspawn

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/pid1/program"
	"github.com/muster-cloud/muster/agent/internal/shim"
	shimprogram "github.com/muster-cloud/muster/agent/internal/shim/program"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// storePrograms is for the agent, so that the memory of the copies counts against no machine.
func storePrograms() {
	_, _ = machine.StoreProgram(shim.Name, shimprogram.Binary()) // supervisors work without them
	_, _ = machine.StoreProgram(machine.InitName, program.Binary())
}

// sealedCommand returns the command of a supervisor. The program has to stay open until the command has started.
func sealedCommand(sealed *os.File, args, env []string) *exec.Cmd {
	return &exec.Cmd{
		// Through the entry of this process, because in the child the descriptor may already be another file.
		Path:        fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), sealed.Fd()),
		Args:        args,
		Env:         env,
		Dir:         "/",
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
}
