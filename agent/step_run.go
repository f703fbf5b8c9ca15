package agent

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// runStep takes a step as soon as a slot is free, and then releases its disk; after a failure, it pauses first.
func (a *Agent) runStep(ctx, stepCtx context.Context, slots chan struct{}, disk string, step steps.Step) {
	defer func() {
		a.mu.Lock()
		delete(a.state.busy, disk)
		a.mu.Unlock()
		a.passDue.Raise()
		a.reportDue.Raise()
		a.sessions.NoteMachineChange()
	}()
	defer a.discardSecrets(step)
	// Before taking a slot, so that other steps need not wait.
	if !a.prepareStep(ctx, step) {
		return
	}
	allowPauses, err := a.volumes.HoldOffPauses(ctx, step.Volumes)
	if err != nil {
		return
	}
	defer allowPauses()
	if !a.fillRoot(ctx, step) || !a.fillVolumes(ctx, step) {
		return
	}
	if step.Verb == steps.Stop { // it only waits, and a slow shutdown must not hold launches up
		slots = make(chan struct{}, 1)
	}
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	// While the step waited for its slot, a disk may have gone or the instance may have been stopped. The next pass then
	// finds out.
	confirmed, _ := a.volumes.PrepareLaunch(ctx, step.Wanted, step.Verb == steps.Relaunch)
	isOutdated := step.StartsMachine() && !a.wants(step.Machine)
	if !confirmed || isOutdated || ctx.Err() != nil {
		<-slots
		return
	}
	began := time.Now()
	a.options.Reached.Reached(step.Verb.Chosen(), step.Machine)
	err = a.callDriver(ctx, stepCtx, step)
	a.options.Reached.Reached(step.Verb.Done(), step.Machine)
	<-slots
	allowPauses() // a step that keeps failing must not hold a backup up
	switch {
	case err == nil:
		a.options.Logger.Info("done", "step", step.Verb, "machine", step.Machine, "took", time.Since(began))
	case ctx.Err() == nil:
		a.options.Logger.Warn("a step failed", "step", step.Verb, "machine", step.Machine, "err", err)
		delay.Sleep(ctx, stepPause)
	}
}

// prepareStep downloads what a step needs and waits for its preconditions. It reports whether the step can continue.
func (a *Agent) prepareStep(ctx context.Context, step steps.Step) bool {
	return a.pullImage(ctx, step) &&
		a.fetchMountedFiles(ctx, step) &&
		a.fetchSecrets(ctx, step) &&
		a.awaitVolumes(ctx, step) &&
		a.order.AwaitDependencies(ctx, step.Wanted) &&
		(step.Verb != steps.Relaunch || a.disk.AwaitTurn(ctx, step.Wanted)) &&
		a.traffic.AwaitConfinement(ctx, step.Wanted) &&
		a.awaitCaller(ctx, step)
}

// awaitCaller waits for the caller whose streams the command of a step is to get, and reports whether the step can
// continue.
func (a *Agent) awaitCaller(ctx context.Context, step steps.Step) bool {
	if !step.StartsMachine() || !step.Wanted.Attach {
		return true
	}
	soon, cancel := context.WithTimeout(ctx, time.Second) // the usual wait is not worth a report
	defer cancel()
	if a.sessions.AwaitCaller(soon, step.Machine) == nil {
		return true
	}
	return a.downloadFor(ctx, step, "waiting for its caller to attach", func(ctx context.Context) error {
		return a.sessions.AwaitCaller(ctx, step.Machine)
	})
}

// launchMachine launches a machine, with the streams of its caller if it has one.
func (a *Agent) launchMachine(ctx context.Context, step steps.Step) (driver.Status, error) {
	spec, err := steps.SpecOf(step)
	if err != nil {
		return driver.Status{}, err
	}
	if err := a.checkAbilities(step.Wanted); err != nil {
		return driver.Status{}, model.Errorf(model.Invalid, "%w", err)
	}
	if step.Wanted.Attach {
		return a.sessions.LaunchAttached(ctx, spec)
	}
	return a.options.Driver.Launch(ctx, spec)
}

// callDriver performs the action of a step. If a launch cannot be attempted, the instance has failed. That is recorded,
// and is no error, because the launch must not be retried.
func (a *Agent) callDriver(ctx, stepCtx context.Context, step steps.Step) error {
	switch step.Verb {
	case steps.Stop:
		// This stops waiting when the agent ends. The instance has received the signal, and the next agent continues.
		_, err := a.options.Driver.Stop(ctx, step.Machine, step.Grace)
		if errors.Is(err, driver.ErrNotFound) {
			return nil
		}
		return err
	case steps.Remove:
		if step.Graceful {
			if _, err := a.options.Driver.Stop(ctx, step.Machine, step.Grace); err != nil && ctx.Err() != nil {
				return err // after other errors, Remove kills it
			}
		}
		removeCtx, cancel := context.WithTimeout(stepCtx, removeTimeout)
		defer cancel()
		if step.KeepsLog {
			a.sessions.KeepLog(removeCtx, step.Machine)
		}
		return a.options.Driver.Remove(removeCtx, step.Machine)
	case steps.Launch:
		a.traffic.AwaitDirectory(ctx, step.Wanted)
		launchCtx, cancel := context.WithTimeout(stepCtx, launchTimeout)
		defer cancel()
		status, err := a.launchMachine(launchCtx, step)
		a.countLaunch(step, status, err)
		return a.recordLaunch(stepCtx, step.Machine, err)
	case steps.Relaunch:
		a.disk.MakeRoomForRelaunch()
		launchCtx, cancel := context.WithTimeout(stepCtx, launchTimeout)
		defer cancel()
		relauncher, ok := a.options.Driver.(Relauncher)
		err := errors.New("the host was restarted: start the instance again")
		if ok {
			_, err = relauncher.Relaunch(launchCtx, step.Machine)
		}
		return a.recordLaunch(stepCtx, step.Machine, err)
	}
	return nil
}

// recordLaunch records the result of a launch.
func (a *Agent) recordLaunch(stepCtx context.Context, machine string, err error) error {
	if err != nil && stepCtx.Err() != nil {
		return err // cancelled when the agent ended: the next one examines the machine
	}
	a.mu.Lock()
	if err != nil {
		a.state.failed[machine] = err.Error()
		a.options.Logger.Warn("an instance could not be launched", "machine", machine, "err", err)
	}
	revived := a.state.revive[machine]
	delete(a.state.revive, machine)
	a.mu.Unlock()
	if revived {
		a.storeMachinesToRevive()
	}
	return nil
}
