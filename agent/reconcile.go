package agent

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	// launchTimeout and removeTimeout are the timeouts of calls to the driver.
	launchTimeout = 2 * time.Minute
	removeTimeout = time.Minute
	// finishTimeout is the maximum time that a stopping agent waits for steps in progress.
	finishTimeout = 10 * time.Second
	// longestWait is the maximum pause between attempts, and stepPause the pause after a failed step.
	longestWait = 10 * time.Second
	stepPause   = 2 * time.Second
	// launchPollInterval is the interval at which the launch of an earlier agent is examined.
	launchPollInterval = 250 * time.Millisecond
)

// Relauncher is an optional ability of a driver: after a restart of the host, it starts a machine that has Exited
// again, as the same generation and on its own disk. Without it, the instance is FAILED until an operator starts it.
type Relauncher interface {
	Relaunch(ctx context.Context, machine string) (driver.Status, error)
}

// reconcile compares the desired state with the machines, and takes one step at a time for each disk until both agree.
// When ctx ends, it returns after all steps have ended.
func (a *Agent) reconcile(ctx context.Context) error {
	// Steps in progress get up to finishTimeout, so that no half-created machine remains.
	stepCtx, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	var running sync.WaitGroup
	slots := make(chan struct{}, a.options.Parallel)
	drainTimer := time.AfterFunc(longestWait, a.passDue.Raise)
	drainTimer.Stop() // until a machine drains
	defer drainTimer.Stop()
	recordsTimer := time.AfterFunc(longestWait, a.passDue.Raise)
	recordsTimer.Stop() // until records wait
	defer recordsTimer.Stop()
	retry := loop.NewPauses(a.options.Random)
	for a.passDue.Wait(ctx) {
		due, drain, deleteImages, err := a.planPass(ctx)
		if err != nil {
			pause := min(retry.Next(), longestWait)
			a.options.Logger.Warn("the instances could not be listed",
				"node", a.options.ID, "err", err, "again_in", pause)
			if delay.Sleep(ctx, pause) {
				a.passDue.Raise()
			}
			continue
		}
		retry.Reset()
		if drain > 0 {
			drainTimer.Reset(drain)
		}
		if wait := a.records.FlushIfDue(); wait > 0 {
			recordsTimer.Reset(wait)
		}
		running.Go(func() {
			if err := deleteImages(); err != nil {
				a.options.Logger.Warn("an unused image could not be deleted", "node", a.options.ID, "err", err)
			}
		})
		running.Go(a.volumes.PlanRemoval(stepCtx))
		for disk, step := range due {
			running.Go(func() { a.runStep(ctx, stepCtx, slots, disk, step) })
		}
		if a.claimLaunchPoll() {
			running.Go(func() { a.pollEarlierLaunch(ctx) })
		}
	}
	a.records.Flush()
	finished := make(chan struct{})
	go func() {
		running.Wait()
		close(finished)
	}()
	select {
	case <-finished:
	case <-time.After(finishTimeout):
		abandon()
		<-finished
	}
	return nil
}

// planPass examines all disks and returns the steps that are due. Their disks are busy from then on. drain is the time
// until the next machine has drained; 0: none drains. deleteImages deletes the files of unused images.
func (a *Agent) planPass(
	ctx context.Context,
) (due map[string]steps.Step, drain time.Duration, deleteImages func() error, err error) {
	a.mu.Lock()
	wasBusy := maps.Clone(a.state.busy) // before listing: the list may be older than the end of a step
	a.mu.Unlock()
	machines, err := a.options.Driver.List(ctx)
	if err != nil {
		return nil, 0, nil, err
	}
	machines = a.repairRecords(ctx, machines)
	a.applyServices(machines)
	due, drain, reviveChanged := a.chooseSteps(machines, wasBusy)
	deleteImages = a.retireUnusedImages(machines)
	a.deleteUnusedMountedFiles(machines)
	if reviveChanged {
		a.storeMachinesToRevive()
	}
	_ = a.state.file.Flush() // the first failure has been logged
	if len(due) > 0 {
		a.reportDue.Raise()
	}
	return due, drain, deleteImages, nil
}

// claimLaunchPoll reports whether the caller has to poll a launch that an earlier agent began, whose end the driver
// does not report. Only one poll runs at a time.
func (a *Agent) claimLaunchPoll() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.state.preparing || a.state.polling {
		return false
	}
	a.state.polling = true
	return true
}

// pollEarlierLaunch triggers a pass and a report after launchPollInterval.
func (a *Agent) pollEarlierLaunch(ctx context.Context) {
	delay.Sleep(ctx, launchPollInterval)
	a.mu.Lock()
	a.state.polling = false
	a.mu.Unlock()
	a.passDue.Raise()
	a.reportDue.Raise()
}

// chooseSteps returns the steps that are due. drain is the time until the next machine has drained; 0: none drains.
// reviveChanged reports whether fewer machines have to be started again than before.
func (a *Agent) chooseSteps(
	machines []driver.Status, wasBusy map[string]steps.Step,
) (due map[string]steps.Step, drain time.Duration, reviveChanged bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	due = map[string]steps.Step{}
	a.state.preparing = false
	groups := steps.GroupByDisk(a.state.desired, machines)
	for disk, group := range groups {
		if _, busy := wasBusy[disk]; busy {
			continue
		}
		a.state.preparing = a.state.preparing || group.IsPreparing()
		action, name := group.NextAction(a.marksLocked())
		if action == steps.Nothing {
			continue
		}
		draining, left := group.DrainingMachine(a.marksLocked(), a.state.fetched)
		if draining != nil && draining.Spec.Machine == name {
			if drain == 0 || left < drain {
				drain = left
			}
			continue
		}
		next := steps.Step{
			Verb:     action,
			Machine:  name,
			Graceful: group.NeedsGracefulStop(name),
			KeepsLog: group.IsEphemeral(),
			Grace:    group.StopGrace(a.options.Grace),
			Volumes:  group.WritableVolumes(),
			NewDisk:  len(group.Machines) == 0,
		}
		if next.StartsMachine() {
			next.Wanted, next.Fetched = group.Wanted, a.state.fetched
			next.Subnet = a.state.desired.Subnet
			next.Epoch = a.state.desired.Epoch
		}
		a.state.busy[disk] = next
		due[disk] = next
	}
	return due, drain, a.pruneMarksLocked(groups)
}

func (a *Agent) marksLocked() steps.Marks {
	return steps.Marks{
		Failed: a.state.failed,
		Remove: a.state.remove,
		Revive: a.state.revive,
		Past:   a.state.past,
	}
}

// pruneMarksLocked removes marks that are no longer needed, and reports whether fewer machines have to be started
// again.
func (a *Agent) pruneMarksLocked(groups map[string]*steps.Group) bool {
	exists := map[string]bool{}
	reviving := map[string]bool{}
	for _, group := range groups {
		for _, machine := range group.Machines {
			exists[machine.Spec.Machine] = true
			reviving[machine.Spec.Machine] = machine.State != driver.Running && group.ShouldRevive(machine)
		}
	}
	for name := range a.state.remove {
		group := groups[steps.DiskOf(name)]
		wanted := group != nil && group.Wanted != nil
		if !exists[name] && !wanted {
			delete(a.state.remove, name)
		}
	}
	if a.state.fromServer(a.state.desired) == nil {
		return false // only the server's assignments tell which machines to start again
	}
	before := len(a.state.revive)
	maps.DeleteFunc(a.state.revive, func(name string, _ bool) bool { return !reviving[name] })
	return len(a.state.revive) < before
}

// storeMachinesToRevive stores which machines still have to be started again.
func (a *Agent) storeMachinesToRevive() {
	err := a.state.file.Update(func(self *identity.Identity) {
		a.mu.Lock()
		defer a.mu.Unlock()
		self.Revive = slices.Sorted(maps.Keys(a.state.revive))
	})
	if err != nil {
		a.options.Logger.Error("an instance may be started again when the agent restarts",
			"node", a.options.ID, "err", err)
	}
}
