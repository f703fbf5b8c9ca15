package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Goal is the state to wait for.
type Goal string

// The goals of a wait for an instance.
const (
	Running    Goal = "RUNNING"
	Stopped    Goal = "STOPPED"
	Terminated Goal = "TERMINATED"

	cloned Goal = "cloned" // of a clone that is to stay stopped
)

// judge decides whether an instance has reached the goal, can no longer reach it, or still can. i is nil if the
// instance no longer exists.
func (g Goal) judge(i *client.Instance) kit.Verdict {
	if i == nil {
		return kit.VerdictOf(g == Terminated)
	}
	switch i.Status {
	case model.InstanceStatus(g):
		return kit.Reached
	case model.Stopped:
		if g == cloned {
			return kit.Reached
		}
		if g == Running && i.ReasonCode == model.BecauseRebooted && i.RestartAt != nil {
			return kit.Undecided
		}
		// A command that exited with 0 has succeeded, even if its run was never observed.
		if g == Running && i.Desired == model.WantRunning {
			return kit.VerdictOf(i.ExitCode != nil && *i.ExitCode == 0)
		}
	case model.Failed: // a failed instance does not run, so a stop has succeeded
		if g != Terminated {
			return kit.VerdictOf(g == Stopped)
		}
	case model.Terminated, model.Terminating, model.Lost:
		if g != Terminated || i.Status == model.Lost {
			return kit.Missed
		}
	}
	return kit.Undecided
}

// newWait returns what to wait for, or nil without --wait.
func newWait(w kit.WaitFlags, g Goal) *Wait {
	if !w.Wanted {
		return nil
	}
	return &Wait{Goal: g, Timeout: w.Timeout}
}

// Wait is a goal for an instance, with the time allowed to reach it.
type Wait struct {
	Goal    Goal
	Timeout time.Duration
}

// finishInstance waits if --wait is set, then prints the instance.
func finishInstance(ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance, w *Wait) error {
	_, err := awaitAndPrint(ctx, cli, api, i, w)
	return err
}

// awaitAndPrint is finishInstance, and also returns the state that it has printed.
func awaitAndPrint(
	ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance, w *Wait,
) (*client.Instance, error) {
	var failure error
	if w != nil {
		line := output.StartProgress(ctx, cli.Std.Err, instanceProgress(i))
		i, failure = Await(ctx, api, i, w, func(i *client.Instance) { line.Show(instanceProgress(i)) })
		if failure == nil {
			i = awaitUserData(ctx, api, i)
		}
		line.Stop()
	}
	if wait := (*exit.WaitError)(nil); failure != nil && !errors.As(failure, &wait) {
		return i, failure
	}
	err := cli.PrintResult(i, func(out io.Writer) { instanceListing(cli).PrintTable(out, i) })
	return i, errors.Join(failure, err)
}

// Await waits until the instance reaches the goal, can no longer reach it, or the time is up, and calls show after each
// change. It returns the last known state.
func Await(
	ctx context.Context, api *client.Client, i *client.Instance, w *Wait, show func(*client.Instance),
) (*client.Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	outcome, present := kit.Undecided, false
	each := func(e client.Event) error {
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

// instanceProgress describes the state of an instance.
func instanceProgress(i *client.Instance) string {
	text := fmt.Sprintf("%s %s", i.ID, i.Status)
	if node := output.NodeOf(i); node != "" {
		text += " on " + node
	}
	if i.StatusReason != "" {
		text += ": " + i.StatusReason
	}
	return text
}
