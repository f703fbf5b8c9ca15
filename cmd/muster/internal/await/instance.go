package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// InstanceGoal is the state to wait for.
type InstanceGoal string

// The goals of a wait for an instance.
const (
	InstanceRunning    InstanceGoal = "RUNNING"
	InstanceStopped    InstanceGoal = "STOPPED"
	InstanceTerminated InstanceGoal = "TERMINATED"

	InstanceCloned InstanceGoal = "cloned" // of a clone that is to stay stopped
	InstancePlaced InstanceGoal = "placed" // of an instance in the queue
	InstanceEnded  InstanceGoal = "ended"  // of an ephemeral instance: its result is stored, and its volumes are free
)

// judge decides whether an instance has reached the goal, can no longer reach it, or still can. i is nil if the
// instance no longer exists.
func (g InstanceGoal) judge(i *client.Instance) kit.Verdict {
	if i == nil {
		return kit.VerdictOf(g == InstanceTerminated)
	}
	if g == InstancePlaced && i.Status != model.Pending {
		return kit.VerdictOf(i.Desired == model.WantRunning)
	}
	if i.Ephemeral && i.Desired == model.WantTerminated {
		return g.judgeEphemeralEnd(i)
	}
	switch i.Status {
	case model.InstanceStatus(g):
		return kit.Reached
	case model.Stopped:
		if g == InstanceCloned {
			return kit.Reached
		}
		if g == InstanceRunning && i.ReasonCode == model.BecauseRebooted && i.RestartAt != nil {
			return kit.Undecided
		}
		// A command that exited with 0 has succeeded, even if its run was never observed.
		if g == InstanceRunning && i.Desired == model.WantRunning {
			return kit.VerdictOf(i.ExitCode != nil && *i.ExitCode == 0)
		}
	case model.Failed: // a failed instance does not run, so a stop has succeeded
		if g != InstanceTerminated {
			return kit.VerdictOf(g == InstanceStopped)
		}
	case model.Terminated, model.Terminating, model.Lost:
		if g != InstanceTerminated || i.Status == model.Lost {
			return kit.Missed
		}
	}
	return kit.Undecided
}

// judgeEphemeralEnd is judge for an ephemeral instance whose termination has begun. Every stop terminates such an
// instance, and a command that exited with 0 has succeeded, even if its run was never observed.
func (g InstanceGoal) judgeEphemeralEnd(i *client.Instance) kit.Verdict {
	switch {
	case g == InstanceRunning:
		return kit.VerdictOf(i.ExitCode != nil && *i.ExitCode == 0)
	case i.Status == model.Terminated, g == InstanceEnded && i.EndedAt != nil && len(i.Volumes) == 0:
		return kit.Reached
	}
	return kit.Undecided
}

// InstanceWait is a goal for an instance, with the time allowed to reach it.
type InstanceWait struct {
	Goal    InstanceGoal
	Timeout time.Duration
}

// Instance waits until the instance reaches the goal, can no longer reach it, or the time is up, and calls show after
// each change. It returns the last known state.
func Instance(
	ctx context.Context, api *client.Client, i *client.Instance, w *InstanceWait, show func(*client.Instance),
) (*client.Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	outcome, present := kit.Undecided, false
	each := func(e client.Event) error {
		if i.Ephemeral && e.Type == model.EventSynced && !present {
			// It has ended before the watch began, and a watch does not list terminated instances.
			var err error
			if e.Instance, err = api.Instance(ctx, i.ID); err != nil {
				return err
			}
		}
		switch {
		case e.Instance != nil:
			i, present = e.Instance, true
			show(i)
			outcome = w.Goal.judge(i)
		case e.Type == model.EventSynced && (!present || e.Left):
			outcome = w.Goal.judge(nil)
		}
		if outcome != kit.Undecided {
			return kit.ErrDecided
		}
		return nil
	}
	err := api.WatchHealth(ctx, &model.HealthFilter{InstanceID: &i.ID}, client.WatchOptions{}, each)
	err = kit.PollInstance(api, i.ID).ContinueWait(ctx, err, each)
	switch {
	case outcome == kit.Reached:
		return i, nil
	case outcome == kit.Missed:
		return i, &exit.WaitError{Text: fmt.Sprintf("%s is %s instead of %s: %s; see muster instance show %s",
			i.ID, i.Status, w.Goal, cmp.Or(i.StatusReason, "no reason given"), i.ID)}
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return i, &exit.WaitError{Text: fmt.Sprintf(
			"%s is still %s after %s instead of %s; the operation continues, see muster "+
				"instance show %s", i.ID, i.Status, output.FormatDuration(w.Timeout), w.Goal, i.ID)}
	}
	return i, err
}

// BootPatience limits the wait for an instance or the apps after their volumes were restored.
const BootPatience = 5 * time.Minute

// Resume waits until a persistent instance runs on its restored volumes, unless it is to stay stopped. The
// instance is nil if it could not be read.
func Resume(ctx context.Context, api *client.Client, id model.InstanceID) (*client.Instance, error) {
	read := func() (*client.Instance, error) { return api.Instance(ctx, id) }
	began := time.Now()
	i, err := read()
	for err == nil && isStarting(i) && time.Since(began) < BootPatience {
		i, err = kit.PollAgain(ctx, i, read)
	}
	if err != nil {
		return nil, err
	}
	hasFailed := i.Status == model.Failed && i.ReasonCode != model.BecauseMountsUnknown // that one was not started
	if isStarting(i) || i.Resumes || hasFailed {
		return i, &exit.WaitError{Text: fmt.Sprintf("%s has its restored data, but is %s: see muster why %s",
			i.Name, i.Status, i.ID)}
	}
	return i, nil
}

// isStarting is false for an instance that should resume and cannot, which the server shows as desired to run.
func isStarting(i *client.Instance) bool {
	isSuspended := i.Resumes && i.Desired == model.WantStopped
	return isSuspended || i.Status == model.Provisioning
}
