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

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// progressDamage returns why the record of what runs cannot be read. It returns nil if the record is intact, does not
// exist yet, or is no longer needed because the machine has ended.
func progressDamage(m machine.Machine) error {
	_, err := m.Progress()
	if errors.Is(err, fs.ErrNotExist) || m.Has("exit.json") {
		return nil
	}
	return err
}

// mendAndRecover is recover for a machine whose record of what runs may be damaged.
func (d *Driver) mendAndRecover(ctx context.Context, m machine.Machine) error {
	if err := d.mendProgress(ctx, m); err != nil {
		return err
	}
	return d.recover(ctx, m)
}

// mendProgress replaces the damaged record of what runs of a machine, using the processes in its cgroup. It does
// nothing if the record is intact or the payload does not run. The caller holds the machine's lock in d.keys.
func (d *Driver) mendProgress(ctx context.Context, m machine.Machine) error {
	damage := progressDamage(m)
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
	p, err := findProgress(m, r)
	if err != nil || !p.Running {
		return err
	}
	if err := m.SetProgress(p); err != nil {
		return err
	}
	d.opts.Logger.Warn("the damaged record of what runs of an instance was repaired",
		"machine", m.Name, "file", m.Path(machine.ProgressFile), "err", damage)
	return nil
}

// findProgress determines what runs of a machine from its processes. Running is false if the payload does not run.
func findProgress(m machine.Machine, r machine.Record) (p machine.Progress, err error) {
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
	if p.Supervisor, err = findSupervisor(m, r, p.Nspawn); err != nil {
		return p, err
	}
	p.Started = startTimeOf(p.Leader)
	p.Capabilities = r.OfPrograms(machine.CapabilitiesOf(p.Leader))
	if !runSameProgram(p.Leader, p.Nspawn) { // it is systemd or muster-init
		p.Running = true
		if r.Init != nil && len(r.Command) > 0 {
			p.Payload = firstChild(p.Leader, pids)
		}
		return p, nil
	}
	p.Payload, p.Running = p.FindPayload()
	return p, nil
}

// firstChild returns the oldest child of a process among some others.
func firstChild(parent machine.Process, pids []int) (first machine.Process) {
	for _, pid := range pids {
		p, err := shim.Identify(pid)
		if err != nil || machine.StatusField(pid, "PPid") != strconv.Itoa(parent.PID) {
			continue
		}
		if first.PID == 0 || p.Start < first.Start {
			first = p
		}
	}
	return first
}

// runSameProgram reports whether two processes run the same program. It is true if one has ended.
func runSameProgram(p, other machine.Process) bool {
	one, err := os.Stat(fmt.Sprintf("/proc/%d/exe", p.PID))
	two, gone := os.Stat(fmt.Sprintf("/proc/%d/exe", other.PID))
	return err != nil || gone != nil || os.SameFile(one, two)
}

// isLeader reports whether a process is process 1 of a machine: of a PID namespace directly below the host's. The
// payload can create only namespaces below that.
func isLeader(pid int) bool {
	ids := strings.Fields(machine.StatusField(pid, "NSpid"))
	return len(ids) == 2 && ids[1] == "1"
}

// findSupervisor returns the supervisor of a machine, or no process if the machine has lost it. It is the parent of
// systemd-nspawn, or has adopted it.
func findSupervisor(m machine.Machine, r machine.Record, nspawn machine.Process) (machine.Process, error) {
	pids, err := r.Supervisors.Processes()
	if err != nil {
		return machine.Process{}, err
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
		if len(words) == 4 && words[1] == "shim" && words[3] == m.Dir() {
			return shim.Identify(pid)
		}
	}
	return machine.Process{}, nil
}

// parentOf returns the parent of a process.
func parentOf(p machine.Process) (machine.Process, error) {
	pid, err := strconv.Atoi(machine.StatusField(p.PID, "PPid"))
	if err != nil {
		return machine.Process{}, fmt.Errorf("read the parent of process %d: %w", p.PID, err)
	}
	return shim.Identify(pid)
}

// startTimeOf returns the time at which a process started.
func startTimeOf(p machine.Process) time.Time {
	const tick = time.Second / 100 // the same on all architectures that muster supports
	return time.Now().Add(time.Duration(p.Start)*tick - shim.BootTime())
}
