package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// launchLimit and removeLimit are the timeouts of calls to the driver.
	launchLimit = 2 * time.Minute
	removeLimit = time.Minute
	// finishLimit is the maximum time that a stopping agent waits for steps in progress.
	finishLimit = 10 * time.Second
	// longestWait is the maximum pause between attempts, and stepPause the pause after a failed step.
	longestWait = 10 * time.Second
	stepPause   = 2 * time.Second
	// launchLook is the interval at which the launch of an earlier agent is examined.
	launchLook = 250 * time.Millisecond
)

// Relauncher is an optional ability of a driver: after a restart of the host, it starts a machine that has Exited
// again, as the same generation and on its own disk. Without it, the instance is FAILED until an operator starts it.
type Relauncher interface {
	Relaunch(ctx context.Context, machine string) (driver.Status, error)
}

// reconcile compares the desired state with the machines, and takes one step at a time for each disk until both agree.
// When ctx ends, it returns after all steps have ended.
func (a *Agent) reconcile(ctx context.Context) error {
	// Steps in progress get up to finishLimit, so that no half-created machine remains.
	working, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	var steps sync.WaitGroup
	slots := make(chan struct{}, a.o.Parallel)
	drained := time.AfterFunc(longestWait, a.passDue.Raise)
	drained.Stop() // until a machine drains
	defer drained.Stop()
	p := a.newPauses()
	for a.passDue.Wait(ctx) {
		due, drain, unused, err := a.pass(ctx)
		if err != nil {
			pause := p.next(longestWait)
			a.o.Logger.Warn("the instances could not be listed", "node", a.o.ID, "err", err, "again_in", pause)
			if delay.Sleep(ctx, pause) {
				a.passDue.Raise()
			}
			continue
		}
		p.reset()
		if drain > 0 {
			drained.Reset(drain)
		}
		steps.Go(func() {
			if err := unused(); err != nil {
				a.o.Logger.Warn("an unused image could not be deleted", "node", a.o.ID, "err", err)
			}
		})
		steps.Go(a.volumes.PlanRemoval(working))
		for disk, s := range due {
			steps.Go(func() { a.work(ctx, working, slots, disk, s) })
		}
		if a.beginsToLook() {
			steps.Go(func() { a.lookAgain(ctx) })
		}
	}
	over := make(chan struct{})
	go func() { steps.Wait(); close(over) }()
	select {
	case <-over:
	case <-time.After(finishLimit):
		abandon()
		<-over
	}
	return nil
}

// pass examines all disks and returns the steps that are due. Their disks are busy from then on. drain is the time
// until the next machine has drained; 0: none drains. unused deletes the files of unused images.
func (a *Agent) pass(ctx context.Context) (due map[string]step, drain time.Duration, unused func() error, err error) {
	a.mu.Lock()
	wasBusy := maps.Clone(a.state.busy) // before listing: the list may be older than the end of a step
	a.mu.Unlock()
	machines, err := a.o.Driver.List(ctx)
	if err != nil {
		return nil, 0, nil, err
	}
	machines = a.repairRecords(ctx, machines)
	a.wantServices(machines)
	due, drain, settled := a.choose(machines, wasBusy)
	unused = a.retire(machines)
	a.deleteUnusedMountedFiles(machines)
	if settled {
		a.saveRevive()
	}
	_ = a.state.file.flush() // the first failure has been logged
	if len(due) > 0 {
		a.reportDue.Raise()
	}
	return due, drain, unused, nil
}

// beginsToLook reports whether lookAgain has to be started: a launch of an earlier agent is in progress, the driver
// does not report its end, and lookAgain does not run.
func (a *Agent) beginsToLook() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.state.preparing || a.state.looking {
		return false
	}
	a.state.looking = true
	return true
}

// lookAgain triggers a pass and a report after launchLook.
func (a *Agent) lookAgain(ctx context.Context) {
	delay.Sleep(ctx, launchLook)
	a.mu.Lock()
	a.state.looking = false
	a.mu.Unlock()
	a.passDue.Raise()
	a.reportDue.Raise()
}

// choose returns the steps that are due. drain is the time until the next machine has drained; 0: none drains. settled
// reports whether fewer machines have to be started again than before.
func (a *Agent) choose(
	machines []driver.Status, wasBusy map[string]step,
) (due map[string]step, drain time.Duration, settled bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	due = map[string]step{}
	a.state.preparing = false
	all := places(a.state.desired, machines)
	for disk, p := range all {
		if _, busy := wasBusy[disk]; busy {
			continue
		}
		a.state.preparing = a.state.preparing || p.prepares()
		v, machine := p.next(a.marksLocked())
		if v == nothing {
			continue
		}
		if m, left := p.drained(a.marksLocked(), a.state.fetched); m != nil && m.Spec.Machine == machine {
			if drain == 0 || left < drain {
				drain = left
			}
			continue
		}
		s := step{verb: v, machine: machine, graceful: p.stopsFirst(machine)}
		s.grace = p.stopGrace(a.o.Grace)
		s.volumes = p.writableVolumes()
		s.newDisk = len(p.machines) == 0
		if v == launch || v == relaunch {
			s.wanted, s.subnet, s.epoch = p.wanted, a.state.desired.Subnet, a.state.desired.Epoch
		}
		a.state.busy[disk], due[disk] = s, s
	}
	return due, drain, a.settleLocked(all)
}

func (a *Agent) marksLocked() marks {
	return marks{failed: a.state.failed, remove: a.state.remove, revive: a.state.revive, past: a.state.past}
}

// settleLocked removes marks that are no longer needed, and reports whether fewer machines have to be started again.
func (a *Agent) settleLocked(all map[string]*place) bool {
	there := map[string]bool{}
	reviving := map[string]bool{}
	for _, p := range all {
		for _, m := range p.machines {
			there[m.Spec.Machine] = true
			reviving[m.Spec.Machine] = m.State != driver.Running && p.revives(m)
		}
	}
	for machine := range a.state.remove {
		p := all[diskOf(machine)]
		if wanted := p != nil && p.wanted != nil; !there[machine] && !wanted {
			delete(a.state.remove, machine)
		}
	}
	if a.state.fromServer(a.state.desired) == nil {
		return false // only the server's assignments tell which machines to start again
	}
	before := len(a.state.revive)
	maps.DeleteFunc(a.state.revive, func(machine string, _ bool) bool { return !reviving[machine] })
	return len(a.state.revive) < before
}

// saveRevive stores which machines still have to be started again.
func (a *Agent) saveRevive() {
	err := a.state.file.update(func(is *identity) {
		a.mu.Lock()
		defer a.mu.Unlock()
		is.Revive = slices.Sorted(maps.Keys(a.state.revive))
	})
	if err != nil {
		a.o.Logger.Error("an instance may be started again when the agent restarts", "node", a.o.ID, "err", err)
	}
}

// work takes a step as soon as a slot is free, and then releases its disk; after a failure, it pauses first.
func (a *Agent) work(ctx, working context.Context, slots chan struct{}, disk string, s step) {
	defer func() {
		a.mu.Lock()
		delete(a.state.busy, disk)
		a.mu.Unlock()
		a.passDue.Raise()
		a.reportDue.Raise()
	}()
	defer a.discardSecrets(s)
	// Before taking a slot, so that other steps need not wait.
	if !a.pull(ctx, s) || !a.fetchMountedFiles(ctx, s) || !a.fetchSecrets(ctx, s) || !a.awaitVolumes(ctx, s) {
		return
	}
	if !a.order.AwaitDependencies(ctx, s.wanted) || !a.awaitTurn(ctx, s) || !a.traffic.AwaitConfinement(ctx, s.wanted) {
		return
	}
	leave, err := a.volumes.HoldOffPauses(ctx, s.volumes)
	if err != nil {
		return
	}
	defer leave()
	if !a.fillRoot(ctx, s) || !a.fillVolumes(ctx, s) {
		return
	}
	if s.verb == stop { // it only waits, and a slow shutdown must not hold launches up
		slots = make(chan struct{}, 1)
	}
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	// A disk may have gone while the step waited for its slot. The next pass then finds out.
	if confirmed, _ := a.volumes.PrepareLaunch(ctx, s.wanted, s.verb == relaunch); !confirmed || ctx.Err() != nil {
		<-slots
		return
	}
	began := time.Now()
	a.o.Reached.Reached(s.verb.chosen(), s.machine)
	err = a.do(ctx, working, s)
	a.o.Reached.Reached(s.verb.done(), s.machine)
	<-slots
	leave() // a step that keeps failing must not hold a backup up
	switch {
	case err == nil:
		a.o.Logger.Info("done", "step", s.verb, "machine", s.machine, "took", time.Since(began))
	case ctx.Err() == nil:
		a.o.Logger.Warn("a step failed", "step", s.verb, "machine", s.machine, "err", err)
		delay.Sleep(ctx, stepPause)
	}
}

// do takes a step. If a launch cannot be attempted, the instance has failed. That is recorded, and is no error, because
// the launch must not be retried.
func (a *Agent) do(ctx, working context.Context, s step) error {
	switch s.verb {
	case stop:
		// This stops waiting when the agent ends. The instance has received the signal, and the next agent continues.
		_, err := a.o.Driver.Stop(ctx, s.machine, s.grace)
		if errors.Is(err, driver.ErrNotFound) {
			return nil
		}
		return err
	case remove:
		if s.graceful {
			if _, err := a.o.Driver.Stop(ctx, s.machine, s.grace); err != nil && ctx.Err() != nil {
				return err // after other errors, Remove kills it
			}
		}
		removeCtx, cancel := context.WithTimeout(working, removeLimit)
		defer cancel()
		return a.o.Driver.Remove(removeCtx, s.machine)
	case launch:
		a.traffic.AwaitDirectory(ctx, s.wanted)
		launchCtx, cancel := context.WithTimeout(working, launchLimit)
		defer cancel()
		spec, err := specOf(s)
		if err == nil {
			err = a.checkAbilities(s.wanted)
		}
		if err == nil {
			_, err = a.o.Driver.Launch(launchCtx, spec)
		}
		return a.launched(working, s.machine, err)
	case relaunch:
		a.makeRoomForRelaunch()
		launchCtx, cancel := context.WithTimeout(working, launchLimit)
		defer cancel()
		again, ok := a.o.Driver.(Relauncher)
		err := errors.New("the host was restarted: start the instance again")
		if ok {
			_, err = again.Relaunch(launchCtx, s.machine)
		}
		return a.launched(working, s.machine, err)
	}
	return nil
}

// launched records the result of a launch.
func (a *Agent) launched(working context.Context, machine string, err error) error {
	if err != nil && working.Err() != nil {
		return err // cancelled when the agent ended: the next one examines the machine
	}
	a.mu.Lock()
	if err != nil {
		a.state.failed[machine] = err.Error()
		a.o.Logger.Warn("an instance could not be launched", "machine", machine, "err", err)
	}
	revived := a.state.revive[machine]
	delete(a.state.revive, machine)
	a.mu.Unlock()
	if revived {
		a.saveRevive()
	}
	return nil
}

// specOf returns the driver's specification for an assignment.
func specOf(s step) (driver.Spec, error) {
	w := s.wanted
	spec := driver.Spec{
		Machine: w.Machine, Disk: diskOf(w.Machine), Instance: string(w.ID), Generation: w.Generation, Epoch: s.epoch,
		Hostname: w.Name, Image: w.BaseImage, ImageDigest: w.ImageDigest,
		Command: w.Command, Env: w.Env, CPUPercent: w.CPULimit, MemoryMB: w.MemLimitMB,
		Volumes: w.Volumes, DiskLimitMB: w.DiskLimitMB,
		Entrypoint: w.Entrypoint, Idle: w.Idle, Capabilities: w.Capabilities, Lease: w.Lease,
		Runtime: w.Runtime, Project: w.Project, App: w.App, FirstBoot: w.FirstBoot, Rescue: w.Rescue,
		Nesting: w.Nesting,
	}
	if w.Root != nil {
		spec.Root = w.Root
		_, spec.Volumes = model.SplitRoot(w.Volumes)
	}
	if spec.Hostname == "" {
		spec.Hostname = string(w.ID)
	}
	if w.Addr == "" {
		return spec, nil
	}
	subnet, err := netip.ParsePrefix(s.subnet)
	if err != nil {
		return spec, fmt.Errorf("the node's subnet %q is not a network: %w", s.subnet, err)
	}
	spec.Addr = fmt.Sprintf("%s/%d", w.Addr, subnet.Bits())
	spec.Gateway = subnet.Masked().Addr().Next().String()
	return spec, nil
}
