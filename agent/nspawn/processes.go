package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/model"
)

// serviceAt locates the files of a process. They have the same form as those of a machine, in the directory processes.
// Names of machines have no dots, so the dot separates the two names.
func (d *Driver) serviceAt(ref driver.ProcessRef) machine {
	return machine{state: filepath.Join(d.opts.StateDir, "processes"), name: ref.Machine + "." + ref.Name}
}

// refOf is the inverse of serviceAt.
func refOf(name string) driver.ProcessRef {
	m, n, _ := strings.Cut(name, ".")
	return driver.ProcessRef{Machine: m, Name: n}
}

// StartProcess implements driver.Processes.
func (d *Driver) StartProcess(ctx context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	if err := spec.Validate(); err != nil {
		return driver.ProcessStatus{}, err
	}
	// Lock the machine too, because its removal has to wait for processes that are being started.
	unlock, err := d.keys.lock(ctx, spec.Machine)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer unlock()
	at := d.serviceAt(spec.ProcessRef)
	unlock, err = d.keys.lock(ctx, at.name)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer unlock()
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
func (d *Driver) planService(ctx context.Context, spec driver.ProcessSpec) (serviceRecord, order, error) {
	r, p, err := d.runningMachine(ctx, spec.Machine)
	if err != nil {
		return serviceRecord{}, order{}, err
	}
	volumes, err := d.volumeGrants(r, spec.ProcessRef)
	if err != nil {
		return serviceRecord{}, order{}, err
	}
	o := order{Command: spec.Command, Env: spec.Env, User: spec.User, Dir: spec.Dir}
	o.Kind, o.StopSignal = pid1.Service, spec.StopSignal
	return serviceRecord{
		Spec:     spec,
		Leader:   p.Leader,
		Group:    r.Group.Below(processGroup + spec.Name),
		Aside:    r.aside(),
		HostBoot: r.HostBoot,
		Volumes:  volumes,
	}, d.machine(spec.Machine).inMachine(r, o, spec.TreeOnly...), nil
}

// runningMachine returns the record and progress of a running machine.
func (d *Driver) runningMachine(ctx context.Context, name string) (r record, p progress, err error) {
	if !isName(name) {
		return r, p, fmt.Errorf("%w: %.80q", driver.ErrNotFound, name)
	}
	m := d.machine(name)
	status, _, err := observe(m)
	if err != nil {
		return r, p, err
	}
	if status.State != driver.Running {
		return r, p, model.Errorf(model.Conflict, "the machine %s of the instance does not run: start the instance first", name)
	}
	r, _, err = d.recordOrName(ctx, m)
	if err == nil {
		p, err = m.progress()
	}
	return r, p, errors.Join(err, ctx.Err())
}

// aside returns the group for supervisors of processes. It is the group of the machine's supervisor, so that they do
// not end with the agent's unit, and do not count as part of the payload.
func (r record) aside() cgroup.Group {
	switch {
	case r.Unit == "":
		return r.Supervisors
	case r.Group.V2:
		return r.Group.Below("supervisor")
	}
	return r.Group
}

// putService creates the files of a process, or resets them if the process has ended. It returns the lock file.
func (d *Driver) putService(ctx context.Context, at machine, r serviceRecord) (*os.File, error) {
	status, err := d.observedService(ctx, at)
	switch {
	case err == nil && status.State != driver.Exited:
		return nil, fmt.Errorf("%w and runs: %s", driver.ErrExists, r.Spec.ProcessRef)
	case err != nil && !errors.Is(err, driver.ErrNotFound):
		return nil, err
	}
	for _, dir := range []string{at.dir(), filepath.Dir(at.lockPath())} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	lock, err := at.tryLock()
	if err != nil {
		return nil, err
	}
	if lock == nil {
		return nil, fmt.Errorf("%w: another operation on %s is in progress", driver.ErrExists, r.Spec.ProcessRef)
	}
	if _, _, damage := at.service(); damage != nil && !errors.Is(damage, fs.ErrNotExist) {
		d.opts.Logger.Warn(
			"the record of a service is damaged; starting the service again",
			"machine", r.Spec.Machine, "service", r.Spec.Name, "file", at.path(processFile), "err", damage,
		)
	}
	for _, file := range []string{"state.json", "stopping", "exit.json"} {
		if err := at.drop(file); err != nil {
			return nil, errors.Join(err, lock.Close())
		}
	}
	// The copy first: a call of ListProcesses would add a missing one, and have to wait for this start.
	err = errors.Join(at.forgetUnsaved(), at.keep(processCopy, r), at.replace(processFile, r), at.reserve())
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// runService starts the supervisor and waits until the process runs or has ended.
func (d *Driver) runService(ctx context.Context, at machine, o order, lock *os.File) error {
	ready, told, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ready.Close()
	given, err := handOver(o)
	if err != nil {
		return errors.Join(err, told.Close())
	}
	child, err := d.startAttendant(verbService, at, []*os.File{lock, told, given})
	err = errors.Join(err, told.Close(), given.Close())
	if err != nil {
		return err
	}
	d.own(at, child)
	stop := context.AfterFunc(ctx, func() { _ = ready.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	n, _ := ready.Read(make([]byte, 1))
	if n == 1 {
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
func (d *Driver) startAttendant(verb string, at machine, files []*os.File) (*os.Process, error) {
	log, err := at.supervisorLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd, sealed, err := d.shimCommand(verb, at.dir())
	if err != nil {
		return nil, err
	}
	defer sealed.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = files[0], files[1], log, files[2:]
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the supervisor of %s: %w", at.name, err)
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
	fd, err := unix.OpenTree(unix.AT_FDCWD, self, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return nil, nil, fmt.Errorf("mount %s: %w", self, err)
	}
	sealed := os.NewFile(uintptr(fd), self)
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("make the mount of %s read-only: %w", self, err), sealed.Close())
	}
	// Through the entry of this process, because in the child the descriptor may already be another file.
	cmd := exec.Command(fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd), append([]string{"shim", verb}, args...)...)
	cmd.Args[0] = self
	cmd.Dir = "/"
	cmd.Env = d.opts.environ()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, sealed, nil
}

// StopProcess implements driver.Processes.
func (d *Driver) StopProcess(ctx context.Context, ref driver.ProcessRef, stop driver.Stop) (driver.ProcessStatus, error) {
	sig, err := signalOf(stop.Signal)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	at := d.serviceAt(ref)
	if !isName(at.name) {
		return driver.ProcessStatus{}, fmt.Errorf("%w: process %.80q", driver.ErrNotFound, ref)
	}
	unlock, err := d.keys.lock(ctx, at.name)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer unlock()
	status, err := d.observedService(ctx, at)
	if err != nil || status.State == driver.Exited {
		return status, err
	}
	return d.stopService(ctx, at, sig, stop.Grace)
}

// stopService signals a process, kills it after grace, and returns how it ended.
func (d *Driver) stopService(
	ctx context.Context, at machine, sig unix.Signal, grace time.Duration,
) (driver.ProcessStatus, error) {
	d.noteStop(at)
	if err := d.signalService(ctx, at, sig); err != nil {
		return driver.ProcessStatus{}, err
	}
	if status, err := d.awaitExit(ctx, at, grace); err == nil || ctx.Err() != nil {
		return status, err
	}
	if err := d.killService(ctx, at); err != nil {
		return driver.ProcessStatus{}, err
	}
	return d.awaitExit(ctx, at, 30*time.Second)
}

// awaitExit waits until the end of a process is recorded. A free lock does not prove that: a supervisor that is killed
// releases the lock too, and the process then gets a new one.
func (d *Driver) awaitExit(ctx context.Context, at machine, limit time.Duration) (driver.ProcessStatus, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for limited.Err() == nil {
		if err := d.awaitEnd(limited, at); err != nil {
			return driver.ProcessStatus{}, err
		}
		if status, err := d.observedService(ctx, at); err != nil || status.State == driver.Exited {
			return status, err
		}
		select { // a supervisor that fails at once must not be started in a tight loop
		case <-limited.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
	return driver.ProcessStatus{}, limited.Err()
}

// signalService sends a signal to a process and its process group. If the record of what runs is damaged, it sends the
// signal to everything that the process started.
func (d *Driver) signalService(ctx context.Context, at machine, sig unix.Signal) error {
	var s serviceState
	if at.read("state.json", &s) == nil {
		if !s.Main.alive() {
			return nil
		}
		// To its process group: a shell that waits for a program would not forward the signal.
		target := -s.Main.PID
		if exists(d.machine(refOf(at.name).Machine).path(initSocket)) {
			target = pid1.StopTarget(s.Main.PID, statusField(s.Main.PID, "Name"))
		}
		if err := unix.Kill(target, sig); err != nil && !errors.Is(err, unix.ESRCH) {
			return fmt.Errorf("signal %s: %w", at.name, err)
		}
		return nil
	}
	r, _, err := d.processRecord(ctx, at)
	if err != nil {
		return err
	}
	pids, err := r.Group.Processes()
	for _, pid := range pids {
		if p, gone := identify(pid); gone == nil {
			err = errors.Join(err, p.signal(sig))
		}
	}
	return err
}

// killService kills a process and everything that it started, and waits until its supervisor has recorded that. After
// 10 s, it kills the supervisor too.
func (d *Driver) killService(ctx context.Context, at machine) error {
	r, _, err := d.processRecord(ctx, at)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(10 * time.Second); ; {
		if err := r.Group.Kill(); err != nil {
			return err
		}
		leaving, cancel := context.WithTimeout(ctx, time.Second)
		err := d.awaitEnd(leaving, at)
		cancel()
		if err == nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		if time.Now().After(deadline) {
			var s serviceState
			if err := at.read("state.json", &s); err != nil {
				return err
			}
			return errors.Join(s.Supervisor.signal(unix.SIGKILL), d.awaitEnd(ctx, at))
		}
	}
}

// signalOf parses the name of a signal. The default is SIGTERM.
func signalOf(name string) (unix.Signal, error) {
	if name == "" {
		return unix.SIGTERM, nil
	}
	sig, err := model.ParseSignal("signal", name)
	return unix.Signal(sig), err
}

// RemoveProcess implements driver.Processes.
func (d *Driver) RemoveProcess(ctx context.Context, ref driver.ProcessRef) error {
	at := d.serviceAt(ref)
	if !isName(at.name) {
		return nil
	}
	unlock, err := d.keys.lock(ctx, at.name)
	if err != nil {
		return err
	}
	defer unlock()
	return d.removeService(ctx, at)
}
