package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
)

// ListProcesses implements driver.Processes. A process that has lost its supervisor gets a new one, or is Exited from
// then on.
func (d *Driver) ListProcesses(ctx context.Context) ([]driver.ProcessStatus, error) {
	names, err := d.serviceNames("")
	if err != nil {
		return nil, err
	}
	all := make([]driver.ProcessStatus, 0, len(names))
	for _, name := range names {
		status, err := d.listedService(ctx, d.serviceAt(machine.RefOf(name)))
		if errors.Is(err, driver.ErrNotFound) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, fmt.Errorf("process %s: %w", machine.RefOf(name), err)
		}
		all = append(all, status)
	}
	return all, nil
}

// FindProcess implements driver.ProcessFinder.
func (d *Driver) FindProcess(ctx context.Context, ref driver.ProcessRef) (driver.ProcessStatus, bool, error) {
	at := d.serviceAt(ref)
	if !isName(at.Name) {
		return driver.ProcessStatus{}, false, nil
	}
	status, err := d.listedService(ctx, at)
	if errors.Is(err, driver.ErrNotFound) {
		return driver.ProcessStatus{}, false, nil
	}
	return status, err == nil, err
}

// listedService is observedService for callers that do not hold the process's lock in d.keys.
func (d *Driver) listedService(ctx context.Context, at machine.Machine) (driver.ProcessStatus, error) {
	status, lost, err := observeService(at)
	if err != nil || !lost {
		return status, err
	}
	unlock, err := d.keys.lock(ctx, at.Name)
	if err != nil {
		return driver.ProcessStatus{}, err
	}
	defer unlock()
	return d.observedService(ctx, at)
}

// observedService returns the status of a process. If the process has lost its supervisor, it first recovers the
// process. The caller holds the process's lock in d.keys.
func (d *Driver) observedService(ctx context.Context, at machine.Machine) (driver.ProcessStatus, error) {
	status, lost, err := observeService(at)
	if err == nil && lost {
		if err = d.recoverService(ctx, at); err == nil {
			d.unrecovered.forget(at.Name)
			status, _, err = observeService(at)
		} else {
			d.unrecovered.record(at.Name, err)
		}
	}
	if err == nil && status.State == driver.Exited {
		d.reap(at)
	}
	return status, err
}

// observeService reads the status of a process. lost means that it has lost its supervisor, or that a record has to be
// repaired or written to the disk.
func observeService(at machine.Machine) (s driver.ProcessStatus, lost bool, err error) {
	r, mend, err := at.Service() // one damaged record must not hide the other processes
	if errors.Is(err, fs.ErrNotExist) || at.Removed() {
		return s, false, fmt.Errorf("%w: process %s", driver.ErrNotFound, machine.RefOf(at.Name))
	}
	held, err := at.Held() // before exit.json is read, which is written before the lock is released
	if err != nil {
		return s, false, err
	}
	var now machine.ServiceState
	_ = at.Read("state.json", &now) // missing while the process is being started
	s = driver.ProcessStatus{Spec: r.Spec, State: driver.Preparing, Started: now.Started}
	if now.Main.PID != 0 {
		s.State, s.PID = driver.Running, now.Main.PID
	}
	if held {
		return s, mend, nil
	}
	var e machine.ServiceEnding
	err = at.Read("exit.json", &e)
	if errors.Is(err, fs.ErrNotExist) {
		return s, true, nil
	}
	if err != nil {
		reason := "ended, but the record of its exit is damaged: " + err.Error()
		e = machine.ServiceEnding{Ending: machine.Ending{Reason: reason}}
	}
	s.State, s.PID, s.ExitCode = driver.Exited, 0, e.Code
	s.Reason, s.OOM, s.Cause, s.Ended = e.Reason, e.OOM, e.Cause, e.Ended
	s.ReasonCode = e.ReasonCode
	s.Overdue = e.Cause == driver.Stopped && at.Has(machine.OverdueFile)
	s.Output, err = at.Output()
	return s, mend || at.Unsaved(), err
}

// recoverService starts a new supervisor for a process that has lost its own, or finishes the process. The caller holds
// the process's lock in d.keys.
func (d *Driver) recoverService(ctx context.Context, at machine.Machine) error {
	d.mendService(at)
	if at.Has("exit.json") { // without the lock, because WatchProcesses reports its release
		return at.Save()
	}
	lock, err := at.TryLock()
	if err != nil || lock == nil {
		return err
	}
	defer lock.Close()
	if at.Has("exit.json") {
		return nil
	}
	r, damage, err := d.processRecord(ctx, at)
	if err != nil {
		return err
	}
	d.reap(at)
	boot, err := machine.HostBoot()
	if err != nil {
		return err
	}
	var s machine.ServiceState
	end := machine.ServiceEnd{}
	err = at.Read("state.json", &s)
	outcome, seen := at.Files().Outcome(s.Main)
	switch {
	case boot != r.HostBoot:
		end.Restarted = true
	case err != nil || s.Main.PID == 0:
		end.Failure = errors.New("its start was interrupted")
		if log, _ := os.ReadFile(at.Path("supervisor.log")); len(log) > 0 {
			end.Failure = fmt.Errorf("its start was interrupted: %s", machine.LastLine(string(log)))
		}
	case damage != nil:
		end.Failure = errors.New(damageText(damage))
	case seen:
		return machine.ConcludeService(at, r, outcome)
	case s.Main.Alive() && r.Leader.Alive():
		return d.adoptService(at, lock)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	d.opts.Logger.Warn("a service process without a supervisor has ended", "process", machine.RefOf(at.Name).String())
	return machine.FinishService(at, r, end)
}

func (d *Driver) adoptService(at machine.Machine, lock *os.File) error {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	child, err := d.startAttendant(supervisor.VerbServiceAdopt, at, []*os.File{lock, null})
	if err != nil {
		return err
	}
	d.own(at, child)
	d.opts.Logger.Warn("started a new supervisor for a service process", "process", machine.RefOf(at.Name).String())
	return nil
}

// removeService ends a process and deletes its files. The caller holds the process's lock in d.keys.
func (d *Driver) removeService(ctx context.Context, at machine.Machine) error {
	status, err := d.observedService(ctx, at)
	if err == nil && status.State != driver.Exited {
		d.noteStop(at)
		err = d.killService(ctx, at)
	}
	if err != nil && !errors.Is(err, driver.ErrNotFound) {
		return err
	}
	d.reap(at)
	var s machine.ServiceState
	_ = at.Read("state.json", &s) // an error means that it had no supervisor
	// The supervisor releases the lock just before it ends. Its cgroup can be removed only afterwards.
	_ = ended(ctx, s.Supervisor, time.Second)
	// The directory first, because the process is listed while it exists. A remaining lock file does no harm.
	if err = os.RemoveAll(at.Dir()); err != nil {
		return at.OrRemoved(err)
	}
	return errors.Join(at.ForgetUnsaved(), machine.RemoveIfExists(at.LockPath()))
}

// forgetServices removes the processes of a machine that has ended. The caller holds the machine's lock in d.keys.
func (d *Driver) forgetServices(ctx context.Context, machineName string) error {
	names, err := d.serviceNames(machineName + ".")
	for _, name := range names {
		err = errors.Join(err, d.RemoveProcess(ctx, machine.RefOf(name)))
	}
	return err
}

// serviceNames returns the names of processes that begin with a prefix, sorted.
func (d *Driver) serviceNames(prefix string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(d.opts.StateDir, "processes", "machines"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	var names []string
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), prefix) && strings.Contains(entry.Name(), ".") {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}

// ReadProcessLog implements driver.ProcessLogs.
func (d *Driver) ReadProcessLog(_ context.Context, ref driver.ProcessRef, r driver.LogRead) (driver.LogPart, error) {
	at := d.serviceAt(ref)
	if !isName(at.Name) {
		return driver.LogPart{}, fmt.Errorf("%w: process %.80q", driver.ErrNotFound, ref)
	}
	waiting := waitingLog(d.machine(ref.Machine), ref.Name)
	if !machine.Exists(at.Path("console.log")) && machine.Exists(waiting.Dir()) {
		return readLog(waiting, r, func() (bool, error) { return true, nil })
	}
	return readLog(at, r, func() (bool, error) {
		s, _, err := observeService(at)
		return s.State == driver.Exited, err
	})
}

// WatchProcesses implements driver.Processes, as Watch does for machines.
func (d *Driver) WatchProcesses(ctx context.Context) <-chan driver.ProcessRef {
	out := make(chan driver.ProcessRef)
	names := d.watchLocks(ctx, filepath.Join(d.opts.StateDir, "processes", "locks"), func() ([]string, error) {
		return d.serviceNames("")
	})
	go func() {
		defer close(out)
		for name := range names {
			select {
			case out <- machine.RefOf(name):
			case <-ctx.Done(): // closes names too
			}
		}
	}()
	return out
}

// mendService repairs the record of a process from its copy, or adds a missing copy. The caller holds the process's
// lock in d.keys.
func (d *Driver) mendService(at machine.Machine) {
	r, mend, err := at.Service()
	if err != nil || !mend {
		return
	}
	_, damage := at.ReadService(machine.ProcessFile)
	if damage == nil {
		_ = at.ReplaceOrKeep(machine.ProcessCopy, r) // the next call retries
		return
	}
	d.opts.Logger.Warn(
		"the record of a service is damaged; repairing it from its copy",
		"machine", r.Spec.Machine, "service", r.Spec.Name, "file", at.Path(machine.ProcessFile), "err", damage,
	)
	if err := at.ReplaceOrKeep(machine.ProcessFile, r); err != nil {
		d.opts.Logger.Error("the record of a service cannot be repaired",
			"file", at.Path(machine.ProcessFile), "err", err)
	}
}
