package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
)

// progressFile describes what runs of a machine or process.
const progressFile = "state.json"

// progress returns what runs of a machine.
func (m machine) progress() (p progress, err error) {
	err = m.read(progressFile, &p)
	if err == nil && p == (progress{}) {
		err = fmt.Errorf("%s describes no process", m.path(progressFile))
	}
	return p, err
}

// progressDamage returns why the record of what runs cannot be read. It returns nil if the record is intact, does not
// exist yet, or is no longer needed because the machine has ended.
func (m machine) progressDamage() error {
	_, err := m.progress()
	if errors.Is(err, fs.ErrNotExist) || m.has("exit.json") {
		return nil
	}
	return err
}

// mendAndRecover is recover for a machine whose record of what runs may be damaged.
func (d *Driver) mendAndRecover(ctx context.Context, m machine) error {
	if err := d.mendProgress(ctx, m); err != nil {
		return err
	}
	return d.recover(ctx, m)
}

// mendProgress replaces the damaged record of what runs of a machine, using the processes in its cgroup. It does
// nothing if the record is intact or the payload does not run. The caller holds the machine's lock in d.keys.
func (d *Driver) mendProgress(ctx context.Context, m machine) error {
	damage := m.progressDamage()
	if damage == nil {
		return nil
	}
	r, _, err := d.recordOrName(ctx, m)
	if errors.Is(err, fs.ErrNotExist) { // removed meanwhile
		return nil
	}
	if err != nil {
		return err
	}
	p, err := m.findProgress(r)
	if err != nil || !p.Running {
		return err
	}
	if err := m.setProgress(p); err != nil {
		return err
	}
	d.opts.Logger.Warn("the damaged record of what runs of an instance was repaired",
		"machine", m.name, "file", m.path(progressFile), "err", damage)
	return nil
}

// findProgress determines what runs of a machine from its processes. Running is false if the payload does not run.
func (m machine) findProgress(r record) (p progress, err error) {
	pids, err := r.Group.Processes()
	if err != nil {
		return p, err
	}
	i := slices.IndexFunc(pids, isLeader)
	if i < 0 {
		return p, nil
	}
	if p.Leader, err = shim.Identify(pids[i]); err != nil {
		return p, nil // it has just ended
	}
	if p.Nspawn, err = parentOf(p.Leader); err != nil {
		return p, nil // it has just ended
	}
	if p.Supervisor, err = m.findSupervisor(r, p.Nspawn); err != nil {
		return p, err
	}
	if p.Started, err = startTimeOf(p.Leader); err != nil {
		return p, err
	}
	p.Capabilities = r.ofPrograms(capabilitiesOf(p.Leader))
	if !runSameProgram(p.Leader, p.Nspawn) { // it is systemd or muster-init
		p.Running = true
		return p, nil
	}
	p.Payload, p.Running = (&supervisor{progress: p}).executed()
	return p, nil
}

// runSameProgram reports whether two processes run the same program. It is true if one has ended.
func runSameProgram(p, other process) bool {
	one, err := os.Stat(fmt.Sprintf("/proc/%d/exe", p.PID))
	two, gone := os.Stat(fmt.Sprintf("/proc/%d/exe", other.PID))
	return err != nil || gone != nil || os.SameFile(one, two)
}

// isLeader reports whether a process is process 1 of a machine: of a PID namespace directly below the host's. The
// payload can create only namespaces below that.
func isLeader(pid int) bool {
	ids := strings.Fields(statusField(pid, "NSpid"))
	return len(ids) == 2 && ids[1] == "1"
}

// findSupervisor returns the supervisor of a machine, or no process if the machine has lost it. It is the parent of
// systemd-nspawn, or has adopted it.
func (m machine) findSupervisor(r record, nspawn process) (process, error) {
	pids, err := r.Supervisors.Processes()
	if err != nil {
		return process{}, err
	}
	if parent, err := parentOf(nspawn); err == nil {
		pids = append(pids, parent.PID)
	}
	for _, pid := range pids {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err != nil {
			continue // it has ended meanwhile
		}
		words := strings.Split(strings.TrimRight(string(line), "\x00"), "\x00")
		if len(words) == 4 && words[1] == "shim" && words[3] == m.dir() {
			return shim.Identify(pid)
		}
	}
	return process{}, nil
}

// parentOf returns the parent of a process.
func parentOf(p process) (process, error) {
	pid, err := strconv.Atoi(statusField(p.PID, "PPid"))
	if err != nil {
		return process{}, fmt.Errorf("read the parent of process %d: %w", p.PID, err)
	}
	return shim.Identify(pid)
}

// startTimeOf returns the time at which a process started.
func startTimeOf(p process) (time.Time, error) {
	const tick = time.Second / 100 // the same on all architectures that muster supports
	var up unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &up); err != nil {
		return time.Time{}, err
	}
	return time.Now().Add(time.Duration(p.Start)*tick - time.Duration(up.Nano())), nil
}

// statusField returns a field of /proc/PID/status, or "" if the process has ended.
func statusField(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// process identifies a process.
type process = shim.Process
