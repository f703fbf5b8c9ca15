package nspawn

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/internal/thread"
)

// Verbs of the supervisor, and the descriptors that it inherits: only the standard ones, because systemd gives a unit
// no others.
const (
	verbRun   = "run"   // start the machine
	verbUnit  = "unit"  // create a mount namespace, then run
	verbAdopt = "adopt" // take over a machine whose supervisor was killed
	verbEnd   = "end"   // record the end that muster-shim has seen

	lockFD  = 0
	readyFD = 1
	logFD   = 2
)

// Shim is the hidden command `muster shim VERB DIR`: the supervisor of a machine, or of a process in one. It returns
// the exit status. Standard input has to be the lock file, and standard output a pipe to the agent. reached is called
// after each step of a machine's supervisor, unless it is nil.
func Shim(args []string, reached failpoint.Hook) int {
	verbs := []string{
		verbRun, verbUnit, verbAdopt, verbService, verbServiceAdopt, verbExec, verbInstall, verbNet, verbIngress,
		verbTunnel, verbEnd, verbServiceEnd, verbShutdown,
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
	case verbEnd:
		return resumeMachine(dir, reached)
	case verbServiceEnd:
		return resumeService(dir)
	case verbUnit:
		return separate(dir)
	case verbService, verbServiceAdopt:
		return attend(verb, dir)
	case verbExec:
		return execute(dir)
	case verbNet:
		return runNet(dir)
	case verbTunnel:
		return runTunnel(dir)
	case verbIngress:
		return runIngress(dir)
	case verbShutdown:
		return runShutdown(dir)
	case verbInstall:
		return unpackInside()
	}
	lock, ready, err := takeOver()
	if err != nil {
		return err
	}
	s := &supervisor{machine: machineAt(dir), payload: -1, lock: lock, ready: ready}
	s.reached = reached
	return s.supervise(verb)
}

// nameProcess sets the name that ps shows. A program that is executed through a descriptor would have its number.
func nameProcess(verb string) {
	name := shim.Name
	if verb == verbNet || verb == verbIngress || verb == verbTunnel {
		name = "muster-" + verb
	}
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0) // it works under any name
}

// separate executes the supervisor again in a new mount namespace. PrivateMounts= is not enough: systemd leaves the
// host's mounts below its copy of them, and the file of a network namespace cannot be removed while it is mounted
// there.
func separate(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return fmt.Errorf("create a mount namespace: %w", err)
		}
		return unix.Exec(self, []string{os.Args[0], "shim", verbRun, dir}, os.Environ())
	})
}

// takeOver moves the lock and the pipe to descriptors that child processes do not inherit. The lock is held until this
// process ends.
func takeOver() (lock shim.FD, ready *os.File, err error) {
	held, err := unix.FcntlInt(lockFD, unix.F_DUPFD_CLOEXEC, logFD+1)
	if err != nil {
		return 0, nil, fmt.Errorf("duplicate the descriptor of the lock: %w", err)
	}
	fd, err := unix.FcntlInt(readyFD, unix.F_DUPFD_CLOEXEC, logFD+1)
	if err != nil {
		return 0, nil, fmt.Errorf("duplicate the descriptor of the pipe: %w", err)
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return 0, nil, err
	}
	defer null.Close()
	err = errors.Join(unix.Dup3(int(null.Fd()), lockFD, 0), unix.Dup3(logFD, readyFD, 0))
	return shim.FD(held), os.NewFile(uintptr(fd), "ready"), err
}
