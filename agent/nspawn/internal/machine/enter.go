package machine

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/internal/sys/thread"
)

// ErrMachineEnded means that process 1 of the machine no longer runs.
var ErrMachineEnded = errors.New("the instance has stopped")

// namespaces lists the kinds that Enter joins. A single thread cannot join a user namespace.
const namespaces = unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWPID | unix.CLONE_NEWCGROUP

// RunInside runs fn on a thread that has entered a machine and has no privilege that the machine's process 1 lacks. The
// thread ends after fn. The caller must not give fn access to anything that the machine must not see.
//
// The thread stays outside of a user namespace, where its capabilities count on the node. It then has the ids of the
// machine's root and only CAP_DAC_OVERRIDE, so fn must neither execute a program nor write to an existing file.
func RunInside(leader Process, fn func() error) error {
	return RunInsideAfter(leader, func() error { return nil }, fn)
}

// RunInsideAfter is RunInside. It calls prepare before the thread loses its privileges.
func RunInsideAfter(leader Process, prepare, fn func() error) error {
	return thread.Run(func() error {
		bound, err := Enter(leader)
		if err == nil {
			err = prepare()
		}
		if unix.Geteuid() == userns.Base.OnNode(0) {
			bound &= 1 << unix.CAP_DAC_OVERRIDE
		}
		if err == nil {
			err = confine(bound, false)
		}
		if err == nil {
			err = fn()
		}
		return err
	})
}

// Enter moves the thread into the namespaces and the root of a machine, and gives it the ids of root there. It returns
// the capability bounding set of the machine's process 1.
func Enter(leader Process) (bound uint64, err error) {
	pidfd, err := leader.Open()
	if err != nil {
		return 0, err
	}
	if pidfd < 0 {
		return 0, ErrMachineEnded
	}
	defer unix.Close(pidfd)
	root, err := unix.Open(fmt.Sprintf("/proc/%d/root", leader.PID), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("open its root: %w", err)
	}
	defer unix.Close(root)
	if bound, err = boundingSet(leader); err != nil {
		return 0, err
	}
	shift, err := shiftOf(leader) // last, because it also checks that the PID still belongs to the leader
	if err != nil {
		return 0, err
	}
	if err := unix.Unshare(unix.CLONE_FS); err != nil { // threads share their root and working directory by default
		return 0, fmt.Errorf("unshare the root directory: %w", err)
	}
	if err := unix.Setns(pidfd, namespaces); err != nil {
		return 0, fmt.Errorf("enter its namespaces: %w", err)
	}
	if err := errors.Join(unix.Fchdir(root), unix.Chroot("."), unix.Chdir("/")); err != nil {
		return 0, fmt.Errorf("enter its root: %w", err)
	}
	return bound, shift.BecomeRoot()
}

// boundingSet reads the capability bounding set from the status of a process.
func boundingSet(p Process) (uint64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(status) {
		if value, ok := strings.CutPrefix(string(line), "CapBnd:"); ok {
			return strconv.ParseUint(strings.TrimSpace(value), 16, 64)
		}
	}
	return 0, errors.New("its status has no bounding set")
}

// confine permanently removes every privilege from the thread that the machine's process 1 lacks. With setuid,
// set-user-id programs can still gain the privileges of process 1.
func confine(bound uint64, setuid bool) error {
	unix.Umask(0o022)
	// Keyrings have no namespace, so the machine could read the keys of the agent's session. An error means that the
	// kernel has no keyrings.
	_, _ = unix.KeyctlJoinSessionKeyring("")
	for capability := range 64 {
		if bound>>capability&1 == 1 {
			continue
		}
		err := unix.Prctl(unix.PR_CAPBSET_DROP, uintptr(capability), 0, 0, 0)
		if errors.Is(err, unix.EINVAL) { // the kernel has no more capabilities
			break
		}
		if err != nil {
			return fmt.Errorf("drop capability %d: %w", capability, err)
		}
	}
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return fmt.Errorf("clear the ambient capabilities: %w", err)
	}
	if !setuid {
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			return fmt.Errorf("forbid new privileges: %w", err)
		}
	}
	if err := installFilter(); err != nil { // without no_new_privs, this needs CAP_SYS_ADMIN
		return err
	}
	if err := dropCapabilities(bound); err != nil {
		return fmt.Errorf("drop capabilities: %w", err)
	}
	return nil
}

// dropCapabilities removes all capabilities that are not in a set, and all inheritable ones.
func dropCapabilities(bound uint64) error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if err := unix.Capget(&header, &data[0]); err != nil {
		return err
	}
	for i := range data {
		part := uint32(bound >> (32 * i))
		data[i].Permitted &= part
		data[i].Effective &= part
		data[i].Inheritable = 0
	}
	return unix.Capset(&header, &data[0])
}

// Stays reports whether the process exists and is not exiting. Process 1 of a killed machine keeps exiting until
// processes that were started in the machine from outside have been reaped.
func Stays(p Process) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID))
	if err != nil || !p.Alive() {
		return false
	}
	fields := strings.Fields(string(text[max(0, bytes.LastIndexByte(text, ')')):])) // its name may have blanks
	const exiting, flagsField = 0x4, 7                                              // PF_EXITING
	if len(fields) <= flagsField {
		return false
	}
	flags, err := strconv.ParseUint(fields[flagsField], 10, 64)
	return err == nil && flags&exiting == 0
}
