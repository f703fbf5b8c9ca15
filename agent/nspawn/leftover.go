package nspawn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/model"
)

// Leftover is a state directory whose files were deleted while its machines ran, for example with a whole checkout. No
// agent finds these machines again.
type Leftover struct {
	StateDir string
	Machines []string // the running machines; none if only their bridge is left
	MovedTo  string   // the directory's new path if it was moved instead of deleted; Remove then refuses

	supervisors []machine.Process
}

// Leftovers returns all leftovers in the network namespace of this process, sorted by state directory. It needs root.
func Leftovers() ([]Leftover, error) {
	found := map[string]*Leftover{}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		p, err := shim.Identify(pid) // before the process is examined: another one can get its PID
		m, ok := supervisedBy(pid)
		seen := fmt.Sprintf("/proc/%d/root%s", pid, m.Dir()) // a disk may be unmounted here only
		if err != nil || !ok || machine.Exists(m.Dir()) || machine.Exists(seen) || !sharesHost(pid) {
			continue
		}
		if found[m.State] == nil {
			found[m.State] = &Leftover{StateDir: m.State, MovedTo: movedTo(pid, m)}
		}
		l := found[m.State]
		l.Machines, l.supervisors = append(l.Machines, m.Name), append(l.supervisors, p)
	}
	keys, err := network.Keys()
	if err != nil {
		return nil, err
	}
	for _, dir := range keys {
		if found[dir] == nil && filepath.IsAbs(dir) && !machine.Exists(dir) {
			found[dir] = &Leftover{StateDir: dir}
		}
	}
	var all []Leftover
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		all = append(all, *found[dir])
	}
	return all, nil
}

// supervisedBy returns the machine that a process supervises; false: the process is not the supervisor of a machine.
func supervisedBy(pid int) (machine.Machine, bool) {
	verb, path := shimArguments(pid)
	verbs := []string{supervisor.VerbRun, supervisor.VerbUnit, supervisor.VerbAdopt}
	ours := slices.Contains(verbs, verb) && filepath.IsAbs(path)
	return machine.At(path), ours && filepath.Base(filepath.Dir(path)) == "machines"
}

// shimArguments returns the arguments of `muster shim`. They are empty unless a process runs that as root.
func shimArguments(pid int) (verb, path string) {
	dir := fmt.Sprintf("/proc/%d", pid)
	info, err := os.Stat(dir)
	if err != nil {
		return "", ""
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	text, err := os.ReadFile(dir + "/cmdline")
	args := bytes.Split(bytes.TrimSuffix(text, []byte{0}), []byte{0})
	if err != nil || !ok || owner.Uid != 0 || len(args) != 4 || string(args[1]) != "shim" {
		return "", ""
	}
	return string(args[2]), string(args[3])
}

// movedTo returns the state directory that contains the open files of a machine's supervisor; "": they were deleted.
func movedTo(pid int, m machine.Machine) string {
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	for _, link := range open {
		path, _ := os.Readlink(link) // empty if it was closed meanwhile
		if other := machine.At(filepath.Dir(path)); other.Name == m.Name && machine.Exists(path) {
			return other.State
		}
	}
	return ""
}

// sharesHost reports whether a process has the root directory and the network namespace of this one. The paths of
// another container mean other files.
func sharesHost(pid int) bool {
	for _, name := range []string{"root/.", "ns/net"} {
		own, err := os.Stat("/proc/thread-self/" + name)
		other, otherErr := os.Stat(fmt.Sprintf("/proc/%d/%s", pid, name))
		if err != nil || otherErr != nil || !os.SameFile(own, other) {
			return false
		}
	}
	return true
}

// Remove stops the machines, and kills them if they have not ended after grace. If the state directory is gone, it also
// removes their bridge and its rules. CONFLICT: the directory was moved, so an agent may still manage the machines.
func (l Leftover) Remove(ctx context.Context, grace time.Duration) error {
	if l.MovedTo != "" {
		return model.Errorf(model.Conflict, "%s was moved to %s while its instances ran; move it back", l.StateDir,
			l.MovedTo)
	}
	var errs []error
	for i, p := range l.supervisors {
		if err := endSupervised(ctx, p, grace); err != nil {
			errs = append(errs, fmt.Errorf("end %s of %s: %w", l.Machines[i], l.StateDir, err))
		}
	}
	if len(errs) == 0 && !machine.Exists(l.StateDir) {
		errs = append(errs, endNet(ctx, l.StateDir), network.New(l.StateDir).Discard())
	}
	return errors.Join(errs...)
}

// endNet ends the process net of a deleted state directory, and with it the tables that it holds.
func endNet(ctx context.Context, stateDir string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	entries, err := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		p, missing := shim.Identify(pid)
		verb, path := shimArguments(pid)
		if missing != nil || verb != verbNet || filepath.Dir(path) != stateDir || !sharesHost(pid) {
			continue
		}
		err = errors.Join(err, p.Signal(unix.SIGTERM), machine.Poll(ctx, func() (bool, error) { return !p.Alive(), nil }))
	}
	return err
}

// endSupervised ends a machine by its supervisor, which then removes the machine's cgroup, mounts and network.
func endSupervised(ctx context.Context, supervisor machine.Process, grace time.Duration) error {
	if err := supervisor.Signal(unix.SIGTERM); err != nil {
		return err
	}
	if ended(ctx, supervisor, grace) {
		return ctx.Err()
	}
	children, err := supervisor.Children() // systemd-nspawn, whose end kills the machine
	if err != nil && supervisor.Alive() {
		return err
	}
	for _, child := range children {
		if err := child.Signal(unix.SIGKILL); err != nil {
			return err
		}
	}
	if !ended(ctx, supervisor, time.Minute) {
		return errors.Join(ctx.Err(), fmt.Errorf("its supervisor, process %d, does not exit", supervisor.PID))
	}
	return nil
}

// ended waits until a process has ended; false: it still runs after the time.
func ended(ctx context.Context, p machine.Process, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return machine.Poll(ctx, func() (bool, error) { return !p.Alive(), nil }) == nil
}
