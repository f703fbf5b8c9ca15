package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// runStep takes a step as soon as a slot is free, and then releases its disk; after a failure, it pauses first.
func (a *Agent) runStep(ctx, stepCtx context.Context, slots chan struct{}, disk string, step step) {
	defer func() {
		a.mu.Lock()
		delete(a.state.busy, disk)
		a.mu.Unlock()
		a.passDue.Raise()
		a.reportDue.Raise()
	}()
	defer a.discardSecrets(step)
	// Before taking a slot, so that other steps need not wait.
	if !a.prepareStep(ctx, step) {
		return
	}
	allowPauses, err := a.volumes.HoldOffPauses(ctx, step.volumes)
	if err != nil {
		return
	}
	defer allowPauses()
	if !a.fillRoot(ctx, step) || !a.fillVolumes(ctx, step) {
		return
	}
	if step.verb == stop { // it only waits, and a slow shutdown must not hold launches up
		slots = make(chan struct{}, 1)
	}
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	// While the step waited for its slot, a disk may have gone or the instance may have been stopped. The next pass then
	// finds out.
	confirmed, _ := a.volumes.PrepareLaunch(ctx, step.wanted, step.verb == relaunch)
	isOutdated := step.startsMachine() && !a.wants(step.machine)
	if !confirmed || isOutdated || ctx.Err() != nil {
		<-slots
		return
	}
	began := time.Now()
	a.options.Reached.Reached(step.verb.chosen(), step.machine)
	err = a.callDriver(ctx, stepCtx, step)
	a.options.Reached.Reached(step.verb.done(), step.machine)
	<-slots
	allowPauses() // a step that keeps failing must not hold a backup up
	switch {
	case err == nil:
		a.options.Logger.Info("done", "step", step.verb, "machine", step.machine, "took", time.Since(began))
	case ctx.Err() == nil:
		a.options.Logger.Warn("a step failed", "step", step.verb, "machine", step.machine, "err", err)
		delay.Sleep(ctx, stepPause)
	}
}

// prepareStep downloads what a step needs and waits for its preconditions. It reports whether the step can continue.
func (a *Agent) prepareStep(ctx context.Context, step step) bool {
	return a.pullImage(ctx, step) &&
		a.fetchMountedFiles(ctx, step) &&
		a.fetchSecrets(ctx, step) &&
		a.awaitVolumes(ctx, step) &&
		a.order.AwaitDependencies(ctx, step.wanted) &&
		a.awaitTurn(ctx, step) &&
		a.traffic.AwaitConfinement(ctx, step.wanted)
}

// callDriver performs the action of a step. If a launch cannot be attempted, the instance has failed. That is recorded,
// and is no error, because the launch must not be retried.
func (a *Agent) callDriver(ctx, stepCtx context.Context, step step) error {
	switch step.verb {
	case stop:
		// This stops waiting when the agent ends. The instance has received the signal, and the next agent continues.
		_, err := a.options.Driver.Stop(ctx, step.machine, step.grace)
		if errors.Is(err, driver.ErrNotFound) {
			return nil
		}
		return err
	case remove:
		if step.graceful {
			if _, err := a.options.Driver.Stop(ctx, step.machine, step.grace); err != nil && ctx.Err() != nil {
				return err // after other errors, Remove kills it
			}
		}
		removeCtx, cancel := context.WithTimeout(stepCtx, removeTimeout)
		defer cancel()
		return a.options.Driver.Remove(removeCtx, step.machine)
	case launch:
		a.traffic.AwaitDirectory(ctx, step.wanted)
		launchCtx, cancel := context.WithTimeout(stepCtx, launchTimeout)
		defer cancel()
		spec, err := specOf(step)
		if err == nil {
			err = a.checkAbilities(step.wanted)
		}
		if err == nil {
			_, err = a.options.Driver.Launch(launchCtx, spec)
		}
		return a.recordLaunch(stepCtx, step.machine, err)
	case relaunch:
		a.makeRoomForRelaunch()
		launchCtx, cancel := context.WithTimeout(stepCtx, launchTimeout)
		defer cancel()
		relauncher, ok := a.options.Driver.(Relauncher)
		err := errors.New("the host was restarted: start the instance again")
		if ok {
			_, err = relauncher.Relaunch(launchCtx, step.machine)
		}
		return a.recordLaunch(stepCtx, step.machine, err)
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

// specOf returns the driver's specification for an assignment.
func specOf(step step) (driver.Spec, error) {
	assignment := step.wanted
	spec := driver.Spec{
		Machine:      assignment.Machine,
		Disk:         diskOf(assignment.Machine),
		Instance:     string(assignment.ID),
		Generation:   assignment.Generation,
		Epoch:        step.epoch,
		Hostname:     assignment.Name,
		Image:        assignment.BaseImage,
		ImageDigest:  assignment.ImageDigest,
		Command:      assignment.Command,
		Env:          assignment.Env,
		CPUPercent:   assignment.CPULimit,
		MemoryMB:     assignment.MemLimitMB,
		Volumes:      assignment.Volumes,
		DiskLimitMB:  assignment.DiskLimitMB,
		Entrypoint:   assignment.Entrypoint,
		Idle:         assignment.Idle,
		Capabilities: assignment.Capabilities,
		Lease:        assignment.Lease,
		Runtime:      assignment.Runtime,
		Project:      assignment.Project,
		App:          assignment.App,
		FirstBoot:    assignment.FirstBoot,
		Rescue:       assignment.Rescue,
		Nesting:      assignment.Nesting,
	}
	if assignment.Root != nil {
		spec.Root = assignment.Root
		_, spec.Volumes = model.SplitRoot(assignment.Volumes)
	}
	spec.Hostname = cmp.Or(spec.Hostname, string(assignment.ID))
	if assignment.Addr == "" {
		return spec, nil
	}
	subnet, err := netip.ParsePrefix(step.subnet)
	if err != nil {
		return spec, fmt.Errorf("the node's subnet %q is not a network: %w", step.subnet, err)
	}
	spec.Addr = fmt.Sprintf("%s/%d", assignment.Addr, subnet.Bits())
	spec.Gateway = subnet.Masked().Addr().Next().String()
	return spec, nil
}
