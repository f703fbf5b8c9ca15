package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/model"
)

// List returns all machines, sorted by name. If a machine has lost its supervisor, it gets a new one while its payload
// runs. Otherwise it is Exited from then on.
func (d *Driver) List(ctx context.Context) ([]driver.Status, error) {
	if err := d.sweep(); err != nil { // leftovers only take disk space
		d.opts.Logger.Error("the remains of a crash cannot be removed", "err", err)
	}
	if err := d.finishRemovals(ctx); err != nil { // the next List retries
		d.opts.Logger.Error("the files of removed instances cannot be deleted", "err", err)
	}
	all, lost, err := d.statuses()
	if err != nil || len(lost) == 0 {
		return all, err
	}
	for _, name := range lost {
		err := d.recoverNamed(ctx, name)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err == nil {
			d.unrecovered.forget(name)
		} else if d.unrecovered.record(name, err) { // other machines are not affected, and the next List retries
			d.opts.Logger.Error("an instance without a supervisor could not be recovered", "machine", name, "err", err)
		}
	}
	all, _, err = d.statuses()
	return all, err
}

func (d *Driver) recoverNamed(ctx context.Context, name string) error {
	unlock, err := d.keys.lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	return d.mendAndRecover(ctx, d.machine(name))
}

// settled returns a machine's status. If the machine has lost its supervisor, it first recovers the machine. The caller
// holds the machine's lock in d.keys.
func (d *Driver) settled(ctx context.Context, m machine.Machine) (driver.Status, error) {
	status, lost, err := observe(m)
	if err != nil || !lost {
		return status, err
	}
	if err := d.mendAndRecover(ctx, m); err != nil {
		return driver.Status{}, err
	}
	status, _, err = observe(m)
	return status, err
}

// statuses returns the status of each machine, and the names of the machines that have lost their supervisor.
func (d *Driver) statuses() (all []driver.Status, lost []string, err error) {
	names, err := d.names()
	if err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		status, alone, err := d.observeSteady(d.machine(name))
		if errors.Is(err, driver.ErrNotFound) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, nil, fmt.Errorf("machine %s: %w", name, err)
		}
		all = append(all, status)
		if awaitsUserData(status) {
			d.requestUserData(name)
		}
		if alone {
			lost = append(lost, name)
		}
	}
	return all, lost, nil
}

// observe reads a machine's status. lost means that the supervisor ended before it had finished the machine, or could
// not write everything to the disk, or that the record of what runs is damaged.
func observe(m machine.Machine) (s driver.Status, lost bool, err error) {
	r, err := m.Record()
	if errors.Is(err, fs.ErrNotExist) || m.Removed() {
		return s, false, fmt.Errorf("%w: %s", driver.ErrNotFound, m.Name)
	}
	damage := ""
	if err != nil { // one damaged record must not hide the other machines
		r, damage = machine.Record{Spec: specFromName(m.Name)}, err.Error()
	}
	held, err := m.Held() // before exit.json is read, which is written before the lock is released
	if err != nil {
		return s, false, err
	}
	p, _ := m.Progress() // missing, or damaged: then it does not count as running
	s = driver.Status{Spec: r.Spec, State: driver.Preparing, Started: p.Started, Damage: damage}
	if r.Boot {
		result := m.UserData()
		s.UserData, s.UserDataFailedUnit = result.Status, result.FailedUnit
	}
	if p.Running {
		s.State, s.PID = driver.Running, p.Leader.PID
		leavesData := r.Boot && len(r.Binds) > 0
		s.Capabilities, s.Graceful = p.Capabilities, r.Lower != "" || leavesData || r.Spec.Root != nil
		s.Booting, s.StopGrace = r.Boot && m.Has(shim.BootingFile), r.StopGraceOr(0)
		s.BootHangs = s.Booting && time.Since(p.Started) >= slowBoot && m.Has(machine.RoutineBootFile)
	}
	if held {
		err := progressDamage(m)
		if err != nil && damage == "" {
			s.Damage = err.Error()
		}
		return s, err != nil, nil
	}
	e, err := m.Ending()
	if errors.Is(err, fs.ErrNotExist) {
		return s, true, nil
	}
	if err != nil {
		e = machine.Ending{Reason: "ended, but the record of its exit is damaged: " + err.Error()}
	}
	s.State, s.PID, s.ExitCode = driver.Exited, 0, e.Code
	s.Reason, s.OOM, s.Cut, s.Ended = e.Reason, e.OOM, e.Cut, e.Ended
	s.ReasonCode, s.NotCreated = e.ReasonCode, e.NotCreated
	s.Booting, s.BootHangs, s.Overdue = false, false, m.Has(machine.OverdueFile)
	if hasRebooted(r, e) {
		s.Reason, s.ReasonCode = "it has shut down for a reboot", model.BecauseRebooted
	}
	s.Output, err = m.Output()
	return s, !m.Released() || m.Unsaved(), err
}

// recover starts a new supervisor for a machine that has lost its own, or finishes the machine. The caller holds the
// machine's lock in d.keys.
func (d *Driver) recover(ctx context.Context, m machine.Machine) error {
	if m.Has("exit.json") && m.Released() { // nothing else is left to do
		return m.Save()
	}
	lock, err := m.TryLock()
	if err != nil || lock == nil {
		return err
	}
	defer lock.Close()
	r, damage, err := d.recordOrName(ctx, m)
	if damage == nil && errors.Is(err, fs.ErrNotExist) { // removed meanwhile
		return os.Remove(m.LockPath())
	}
	if err != nil {
		return err
	}
	if m.Has("exit.json") {
		if m.Released() {
			return nil
		}
		return m.LetGo(r)
	}
	d.reap(m)
	p, _ := m.Progress() // errors as in observe
	if damage != nil {
		return d.finishDamaged(m, r, p, damage)
	}
	boot, err := machine.HostBoot()
	if err != nil {
		return err
	}
	res := machine.Result{Ready: true, Running: p.Running}
	outcome, seen := m.Files().Outcome(p.Nspawn)
	switch {
	case boot != r.HostBoot:
		res.Code = model.BecauseNodeRestarted
	case !p.Running:
		res.Cut, res.Failure = true, machine.ErrInterrupted.Error()
		if log, _ := os.ReadFile(m.Path("supervisor.log")); len(log) > 0 { // errors of the supervisor
			res.Failure += ": " + machine.LastLine(string(log))
		}
	case seen:
		res = res.With(outcome, r)
	case r.Unit != "": // systemd has killed the remaining processes
	case p.Nspawn.Alive() && p.Leader.Alive():
		return d.adopt(ctx, m, lock)
	}
	d.opts.Logger.Warn("an instance without a supervisor has ended", "machine", m.Name, "instance", r.Spec.Instance)
	return m.Finish(r, res)
}

// adopt starts a new supervisor for a running machine.
func (d *Driver) adopt(ctx context.Context, m machine.Machine, lock *os.File) error {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	adoption := handover{verb: supervisor.VerbAdopt, lock: lock, ready: null}
	child, err := direct{opts: d.opts}.start(ctx, m, machine.Record{}, adoption)
	if err != nil {
		return err
	}
	d.own(m, child)
	d.opts.Logger.Warn("started a new supervisor for an instance", "machine", m.Name)
	return nil
}

// own records a supervisor that is a child of this process, for reap.
func (d *Driver) own(m machine.Machine, child *os.Process) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if child != nil {
		d.children[m.Name] = child
	}
}

// reap collects the exit status of a supervisor that has ended, so that it does not remain a zombie.
func (d *Driver) reap(m machine.Machine) {
	d.mu.Lock()
	child := d.children[m.Name]
	delete(d.children, m.Name)
	d.mu.Unlock()
	if child != nil {
		_, _ = child.Wait() // how it ended is in exit.json
	}
}

// recoveryPause is the time after a failed recovery in which Watch does not report the machine. Each attempt closes the
// machine's lock file, and that event would cause the next attempt at once.
const recoveryPause = time.Second

// recoveryFailures has the last failure of each machine that cannot be recovered.
type recoveryFailures struct {
	byName sync.Map // of recoveryFailure
}

type recoveryFailure struct {
	text string
	at   time.Time
}

// record notes a failure, and reports whether it differs from the last one.
func (f *recoveryFailures) record(name string, err error) (isNew bool) {
	value, _ := f.byName.Swap(name, recoveryFailure{err.Error(), time.Now()})
	last, _ := value.(recoveryFailure)
	return last.text != err.Error()
}

func (f *recoveryFailures) forget(name string) { f.byName.Delete(name) }

func (f *recoveryFailures) isRecent(name string) bool {
	value, _ := f.byName.Load(name)
	last, ok := value.(recoveryFailure)
	return ok && time.Since(last.at) < recoveryPause
}
