package drivertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// fakeProcess is a process in a machine of a Host.
type fakeProcess struct {
	status  driver.ProcessStatus
	process *Process
	log     earlierLog // output of earlier processes of that name
	term    func()
	kill    func()
	stopped bool
	ended   chan struct{} // closed once Exited
}

// StartProcess starts the program named by the first word of the command.
func (f *Fake) StartProcess(_ context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	if err := spec.Validate(); err != nil {
		return driver.ProcessStatus{}, err
	}
	h := f.host
	h.mu.Lock()
	defer h.mu.Unlock()
	m, ok := h.machines[spec.Machine]
	if !ok {
		return driver.ProcessStatus{}, fmt.Errorf("%w: %s", driver.ErrNotFound, spec.Machine)
	}
	if m.status.State != driver.Running {
		return driver.ProcessStatus{}, model.Errorf(model.Conflict, "the machine %s does not run", spec.Machine)
	}
	before, ok := h.processes[spec.ProcessRef]
	if ok && before.status.State != driver.Exited {
		return driver.ProcessStatus{}, fmt.Errorf("%w and runs: %s", driver.ErrExists, spec.ProcessRef)
	}
	p := h.newProcessLocked(spec.Machine, spec.Command, spec.Env)
	p.status.Spec = spec
	p.status.Spec.Env = nil
	p.log = m.waiting[spec.Name]
	if before != nil {
		p.log = before.log.with(before.process, 0)
	}
	h.processes[spec.ProcessRef] = p
	h.starts[spec.ProcessRef]++
	h.runLocked(p, m)
	return p.status, nil
}

func (h *Host) newProcessLocked(machine string, command []string, env map[string]string) *fakeProcess {
	m := h.machines[machine]
	term, killed := make(chan struct{}), make(chan struct{})
	spec := driver.Spec{Machine: machine, Command: command, Env: env, Hostname: m.status.Spec.Hostname}
	return &fakeProcess{
		process: &Process{Spec: spec, Term: term, Killed: killed, Disk: m.process.Disk},
		term:    sync.OnceFunc(func() { close(term) }),
		kill:    sync.OnceFunc(func() { close(killed) }),
		ended:   make(chan struct{}),
		status:  driver.ProcessStatus{State: driver.Running, Started: time.Now()},
	}
}

// runLocked runs the program. It ends at the latest with its machine.
func (h *Host) runLocked(p *fakeProcess, m *machine) {
	word := p.process.Spec.Command[0]
	program, ok := h.programs[word]
	if !ok {
		h.processEndedLocked(p, nil,
			fmt.Sprintf("could not start: there is no program %q in the instance", word), driver.Itself)
		return
	}
	h.lastPID++
	p.status.PID = h.lastPID
	h.payloads.Go(func() {
		code := program(p.process)
		h.endProcess(p, &code, fmt.Sprintf("exited with status %d", code), driver.Itself)
	})
	h.payloads.Go(func() {
		select {
		case <-p.ended:
		case <-m.ended:
			h.endProcess(p, nil, "ended with its instance", driver.Machine)
		}
	})
}

// endProcess moves a running process to Exited. The first call determines the reason.
func (h *Host) endProcess(p *fakeProcess, code *int, reason string, cause driver.Cause) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.status.State == driver.Running {
		h.processEndedLocked(p, code, reason, cause)
	}
}

func (h *Host) processEndedLocked(p *fakeProcess, code *int, reason string, cause driver.Cause) {
	if p.stopped {
		reason, cause = "stopped", driver.Stopped
	}
	p.status.State, p.status.PID, p.status.ExitCode = driver.Exited, 0, code
	p.status.Reason, p.status.Cause, p.status.Ended = reason, cause, time.Now()
	p.status.OOM = strings.Contains(reason, "out of memory")
	p.status.Output = model.Storable(p.process.Output(), driver.OutputLimit)
	close(p.ended)
	p.kill()
	for w := range h.processWatchers {
		w.add(p.status.Spec.ProcessRef.String())
	}
}

// StopProcess asks the program to stop, and ends it by force after the grace period.
func (f *Fake) StopProcess(ctx context.Context, ref driver.ProcessRef, stop driver.Stop) (driver.ProcessStatus, error) {
	h := f.host
	h.mu.Lock()
	p, ok := h.processes[ref]
	if ok && p.status.State == driver.Running {
		p.stopped = true
	}
	h.mu.Unlock()
	if !ok {
		return driver.ProcessStatus{}, fmt.Errorf("%w: process %s", driver.ErrNotFound, ref)
	}
	p.term()
	timer := time.NewTimer(stop.Grace)
	defer timer.Stop()
	select {
	case <-p.ended:
	case <-ctx.Done():
		return driver.ProcessStatus{}, ctx.Err()
	case <-timer.C:
		h.mu.Lock()
		p.status.Overdue = p.status.Overdue || p.status.State == driver.Running
		h.mu.Unlock()
		h.endProcess(p, nil, "", driver.Stopped)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return p.status, nil
}

// RemoveProcess ends a process by force and deletes it.
func (f *Fake) RemoveProcess(_ context.Context, ref driver.ProcessRef) error {
	h := f.host
	h.mu.Lock()
	p, ok := h.processes[ref]
	h.mu.Unlock()
	if ok {
		h.endProcess(p, nil, "removed", driver.Stopped)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.processes, ref)
	if m := h.machines[ref.Machine]; m != nil {
		delete(m.waiting, ref.Name)
	}
	return nil
}

// ListProcesses returns the host's processes.
func (f *Fake) ListProcesses(context.Context) ([]driver.ProcessStatus, error) {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	all := make([]driver.ProcessStatus, 0, len(f.host.processes))
	for _, p := range f.host.processes {
		if _, ok := f.host.machines[p.status.Spec.Machine]; ok {
			all = append(all, p.status)
		}
	}
	slices.SortFunc(all, func(a, b driver.ProcessStatus) int {
		return strings.Compare(a.Spec.ProcessRef.String(), b.Spec.ProcessRef.String())
	})
	return all, nil
}

// WatchProcesses sends processes that have ended.
func (f *Fake) WatchProcesses(ctx context.Context) <-chan driver.ProcessRef {
	w := &watcher{names: map[string]struct{}{}, wake: make(chan struct{}, 1)}
	f.host.mu.Lock()
	f.host.processWatchers[w] = struct{}{}
	f.host.mu.Unlock()
	names, out := make(chan string), make(chan driver.ProcessRef)
	go func() {
		defer close(names)
		w.run(ctx, names)
		f.host.mu.Lock()
		defer f.host.mu.Unlock()
		delete(f.host.processWatchers, w)
	}()
	go func() {
		defer close(out)
		for name := range names {
			m, n, _ := strings.Cut(name, "/")
			select {
			case out <- driver.ProcessRef{Machine: m, Name: n}:
			case <-ctx.Done(): // closes names too
			}
		}
	}()
	return out
}

// ReadProcessLog reads the output of all processes that had that name. All output is retained.
func (f *Fake) ReadProcessLog(_ context.Context, ref driver.ProcessRef, r driver.LogRead) (driver.LogPart, error) {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	if m := f.host.machines[ref.Machine]; m != nil {
		if p, ok := f.host.processes[ref]; ok {
			return readText(p.log.with(p.process, 0), r, p.status.State == driver.Exited), nil
		}
		if log, ok := m.waiting[ref.Name]; ok {
			return readText(log, r, true), nil
		}
	}
	return driver.LogPart{}, fmt.Errorf("%w: process %s", driver.ErrNotFound, ref)
}

// Exec runs a program until it ends. It passes no input, and writes the output at the end.
func (f *Fake) Exec(ctx context.Context, spec driver.ExecSpec, streams driver.Streams) (driver.Exit, error) {
	if err := spec.Validate(); err != nil {
		return driver.Exit{}, err
	}
	if closer, ok := streams.Stdin.(io.Closer); ok {
		defer closer.Close()
	}
	h := f.host
	h.mu.Lock()
	m, ok := h.machines[spec.Machine]
	if !ok || m.status.State != driver.Running {
		h.mu.Unlock()
		return driver.Exit{}, fmt.Errorf("%w, or does not run: %s", driver.ErrNotFound, spec.Machine)
	}
	p := h.newProcessLocked(spec.Machine, spec.Command, spec.Env)
	h.runLocked(p, m)
	h.mu.Unlock()
	select {
	case <-p.ended:
	case <-ctx.Done():
		h.endProcess(p, nil, "killed", driver.Stopped)
		return driver.Exit{}, ctx.Err()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if streams.Stdout != nil {
		if _, err := io.WriteString(streams.Stdout, p.process.Output()); err != nil {
			return driver.Exit{}, err
		}
	}
	failure, failed := strings.CutPrefix(p.status.Reason, "could not start: ")
	switch {
	case failed:
		return driver.Exit{Failure: failure}, nil
	case p.status.ExitCode == nil:
		return driver.Exit{Code: 137, Signal: 9}, nil
	}
	return driver.Exit{Code: *p.status.ExitCode}, nil
}

// Starts returns how often a process with that name was started.
func (h *Host) Starts(ref driver.ProcessRef) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.starts[ref]
}

// ExitProcess ends a running process as if it had exited itself. It ignores a process that does not run.
func (h *Host) ExitProcess(ref driver.ProcessRef, code int) error {
	h.mu.Lock()
	p, ok := h.processes[ref]
	h.mu.Unlock()
	if !ok {
		return errors.New("there is no process " + ref.String())
	}
	h.endProcess(p, &code, fmt.Sprintf("exited with status %d", code), driver.Itself)
	return nil
}

// Processes returns the names of all processes that were started and not removed, sorted.
func (h *Host) Processes() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var names []string
	for ref := range maps.Keys(h.processes) {
		names = append(names, ref.String())
	}
	slices.Sort(names)
	return names
}
