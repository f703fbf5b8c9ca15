package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/internal/smallheap"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// processMargin is the number of processes that the supervisor's cgroup must have left for a change of programs. In a
// unit, the payload could take them while the supervisor has given up its threads.
const processMargin = 1000

// becomeShim replaces this program by muster-shim, which at the end executes it again with endVerb and the record. It
// returns if that is not possible, as when a security policy forbids it. The caller then calls shim.Watch itself.
func becomeShim(plan shim.Plan, endVerb string, record any, lock shim.FD) {
	if err := executeShim(plan, endVerb, record, lock); err != nil {
		fmt.Fprintln(os.Stderr, "the supervisor takes more memory, because muster-shim cannot run:", err)
	}
}

func executeShim(plan shim.Plan, endVerb string, record any, lock shim.FD) error {
	if left := processesLeft(); left < processMargin {
		return fmt.Errorf("its cgroup has only %d processes left", left)
	}
	small, err := machine.OpenShim()
	if err != nil {
		return err
	}
	defer small.Close()
	self, err := os.Open("/proc/thread-self/exe")
	if err != nil {
		return err
	}
	defer self.Close()
	kept, err := machine.WriteOrder(record) // the state directory may be damaged or gone at the end
	if err != nil {
		return err
	}
	defer kept.Close()
	plan.Successor = shim.Successor{
		Program: shim.FD(self.Fd()),
		Input:   shim.FD(kept.Fd()),
		Args:    []string{os.Args[0], "shim", endVerb, string(plan.Dir)},
		Env:     os.Environ(),
	}
	given, err := machine.WriteOrder(plan)
	if err != nil {
		return err
	}
	defer given.Close()
	for _, fd := range append(plan.Descriptors(), lock) {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0); err != nil {
			return err
		}
	}
	if err := unix.Dup3(int(given.Fd()), 0, 0); err != nil {
		return err
	}
	// Agents of all versions recognise a supervisor by its arguments.
	args := append([]string{shim.Name}, os.Args[1:]...)
	return unix.Exec(machine.DescriptorPath(int(small.Fd())), args, smallheap.Environ())
}

// returnFromShim reads the record that becomeShim was given, and returns what muster-shim has seen.
func returnFromShim(record any) (o shim.Outcome, err error) {
	signal.Ignore(unix.SIGTERM, unix.SIGINT, unix.SIGHUP)
	err = json.Unmarshal([]byte(os.Getenv(shim.OutcomeVariable)), &o)
	return o, errors.Join(err, json.NewDecoder(os.Stdin).Decode(record))
}

// processesLeft returns how many more processes the cgroup of this one and the group above it allow.
func processesLeft() int {
	here, _ := cgroup.Here() // without groups, there is no limit
	return min(here.ProcessesLeft(), here.Parent().ProcessesLeft())
}

type openFile interface {
	syscall.Conn
	io.Closer
}

// takeDescriptor closes a file or connection, and returns a descriptor of it that Go does not manage.
func takeDescriptor(f openFile) shim.FD {
	defer f.Close()
	taken := -1
	if raw, err := f.SyscallConn(); err == nil { // it is open, and a supervisor has few descriptors
		_ = raw.Control(func(fd uintptr) { taken, _ = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, LogFD+1) })
	}
	return shim.FD(taken)
}
