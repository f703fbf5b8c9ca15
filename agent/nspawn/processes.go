package nspawn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/model"
)

// serviceAt locates the files of a process. They have the same form as those of a machine, in the directory processes.
// Names of machines have no dots, so the dot separates the two names.
func (d *Driver) serviceAt(ref driver.ProcessRef) machine.Machine {
	return machine.Machine{State: filepath.Join(d.opts.StateDir, "processes"), Name: ref.Machine + "." + ref.Name}
}

// StartProcess implements driver.Processes.
func (d *Driver) StartProcess(ctx context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	if err := spec.Validate(); err != nil {
		return driver.ProcessStatus{}, err
	}
	at := d.serviceAt(spec.ProcessRef)
	// Lock the machine too, because its removal has to wait for processes that are being started.
	for _, key := range []string{pauseKey(spec.Machine), spec.Machine, at.Name} {
		unlock, err := d.keys.lock(ctx, key)
		if err != nil {
			return driver.ProcessStatus{}, err
		}
		defer unlock()
	}
	r, o, err := d.planService(ctx, spec)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	lock, err := d.putService(ctx, at, r)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer lock.Close()
	// After an error, a started process continues, and an interrupted start is detected later.
	if err := d.runService(ctx, at, o, lock); err != nil {
		return driver.ProcessStatus{}, err
	}
	return d.observedService(ctx, at)
}

// processGroup is the prefix of the names of process groups inside their machine's group.
const processGroup = "process-"

// planService returns the record and the order of a start.
func (d *Driver) planService(
	ctx context.Context, spec driver.ProcessSpec,
) (machine.ServiceRecord, machine.Order, error) {
	r, p, err := d.runningMachine(ctx, spec.Machine)
	if err != nil {
		return machine.ServiceRecord{}, machine.Order{}, err
	}
	volumes, err := d.volumeGrants(r, p, spec.ProcessRef)
	if err != nil {
		return machine.ServiceRecord{}, machine.Order{}, err
	}
	o := machine.Order{Command: spec.Command, Env: spec.Env, User: spec.User, Dir: spec.Dir}
	o.Kind, o.StopSignal, o.CreatesDir = pid1.Service, spec.StopSignal, true
	return machine.ServiceRecord{
		Spec:      spec,
		Leader:    p.Leader,
		Group:     groupFor(r, processGroup+spec.Name),
		Aside:     asideGroup(r),
		HostBoot:  r.HostBoot,
		Volumes:   volumes,
		AppLogDir: d.appLogs().Dir,
	}, d.machine(spec.Machine).InMachine(r, o, spec.TreeOnly...), nil
}

// runningMachine returns the record and progress of a running machine.
func (d *Driver) runningMachine(ctx context.Context, name string) (r machine.Record, p machine.Progress, err error) {
	if !isName(name) {
		return r, p, fmt.Errorf("%w: %.80q", driver.ErrNotFound, name)
	}
	m := d.machine(name)
	if s := d.supervisedRecords(m); s != nil {
		return s.record, s.progress, ctx.Err()
	}
	status, _, err := d.observeSteady(m)
	if err != nil {
		return r, p, err
	}
	if status.State != driver.Running {
		return r, p, model.Errorf(model.Conflict,
			"the container %s of the instance does not run: start the instance first", name)
	}
	r, _, err = d.recordOrName(ctx, m)
	if err == nil {
		p, err = m.Progress()
	}
	return r, p, errors.Join(err, ctx.Err())
}

// groupFor returns the group for a service or command in the machine.
func groupFor(r machine.Record, name string) cgroup.Group {
	limits := r.Limits
	limits.Processes = cmp.Or(machine.OrZero(r.Spec.Runtime.PidsLimit), limits.Processes)
	return r.Group.ForProcess(name, limits)
}

// asideGroup returns the group for supervisors of processes. It is the group of the machine's supervisor, so that they
// do not end with the agent's unit, and do not count as part of the payload.
func asideGroup(r machine.Record) cgroup.Group {
	switch {
	case r.Unit == "":
		return r.Supervisors
	case r.Group.V2:
		return r.Group.Below("supervisor")
	}
	return r.Group
}

// putService creates the files of a process, or resets them if the process has ended. It returns the lock file.
func (d *Driver) putService(ctx context.Context, at machine.Machine, r machine.ServiceRecord) (*os.File, error) {
	status, err := d.observedService(ctx, at)
	switch {
	case err == nil && status.State != driver.Exited:
		return nil, fmt.Errorf("%w and runs: %s", driver.ErrExists, r.Spec.ProcessRef)
	case err != nil && !errors.Is(err, driver.ErrNotFound):
		return nil, err
	}
	for _, dir := range []string{at.Dir(), filepath.Dir(at.LockPath())} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	lock, err := at.TryLock()
	if err != nil {
		return nil, err
	}
	if lock == nil {
		return nil, fmt.Errorf("%w: another operation on %s is in progress", driver.ErrExists, r.Spec.ProcessRef)
	}
	if _, _, damage := at.Service(); damage != nil && !errors.Is(damage, fs.ErrNotExist) {
		d.opts.Logger.Warn(
			"the record of a service is damaged; starting the service again",
			"machine", r.Spec.Machine, "service", r.Spec.Name, "file", at.Path(machine.ProcessFile), "err", damage,
		)
	}
	if err := at.Drop("state.json", "stopping", shim.StopFile, machine.OverdueFile, "exit.json"); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	// The copy first: a call of ListProcesses would add a missing one, and have to wait for this start.
	err = errors.Join(at.ForgetUnsaved(), at.ReplaceOrKeep(machine.ProcessCopy, r),
		at.Replace(machine.ProcessFile, r), at.Reserve(), d.continueServiceLog(r.Spec.ProcessRef))
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// runService starts the supervisor and waits until the process runs or has ended.
func (d *Driver) runService(ctx context.Context, at machine.Machine, o machine.Order, lock *os.File) error {
	ready, told, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	given, err := machine.WriteOrder(o)
	if err != nil {
		return errors.Join(err, told.Close())
	}
	child, err := d.startAttendant(supervisor.VerbService, at, []*os.File{lock, told, given})
	err = errors.Join(err, told.Close(), given.Close())
	if err != nil {
		return err
	}
	d.own(at, child)
	if awaitReport(ctx, ready) {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := lock.Close(); err != nil { // it is free only after all copies are closed
		return err
	}
	return d.awaitEnd(ctx, at)
}

// startAttendant runs a supervisor. The first two files are its standard input and output, and the others follow its
// standard error.
func (d *Driver) startAttendant(verb string, at machine.Machine, files []*os.File) (*os.Process, error) {
	log, err := at.SupervisorLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd, sealed, err := d.shimCommand(verb, at.Dir())
	if err != nil {
		return nil, err
	}
	defer sealed.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = files[0], files[1], log, files[2:]
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the supervisor of %s: %w", at.Name, err)
	}
	return cmd.Process, nil
}

// shimCommand returns the command of a supervisor that starts processes in machines. Until these execute another
// program, they run this binary, and root in the machine could write to the file through them. So the binary is
// executed from a read-only mount that is attached nowhere. The returned file has to stay open until the command has
// started.
func (d *Driver) shimCommand(verb string, args ...string) (*exec.Cmd, *os.File, error) {
	self, err := d.opts.self()
	if err != nil {
		return nil, nil, err
	}
	sealed, err := machine.SealProgram(self)
	if err != nil {
		return nil, nil, err
	}
	return sealedCommand(sealed, append([]string{self, "shim", verb}, args...), d.opts.environ()), sealed, nil
}

// RemoveProcess implements driver.Processes.
func (d *Driver) RemoveProcess(ctx context.Context, ref driver.ProcessRef) error {
	at := d.serviceAt(ref)
	if !isName(at.Name) {
		return nil
	}
	unlock, err := d.keys.lock(ctx, at.Name)
	if err != nil {
		return err
	}
	defer unlock()
	_ = os.RemoveAll(waitingLog(d.machine(ref.Machine), ref.Name).Dir()) // else it goes with the instance
	return d.removeService(ctx, at)
}
