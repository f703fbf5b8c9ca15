package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// goal is the state to wait for.
type goal string

const (
	running    goal = "RUNNING"
	stopped    goal = "STOPPED"
	terminated goal = "TERMINATED"
)

// verdict is the result of comparing a status with a goal.
type verdict int

const (
	undecided verdict = iota
	reached
	missed
)

// judge decides whether an instance has reached the goal, can no longer reach it, or still can. i is nil if the
// instance no longer exists.
func (g goal) judge(i *client.Instance) verdict {
	if i == nil {
		return verdictOf(g == terminated)
	}
	switch i.Status {
	case model.InstanceStatus(g):
		return reached
	case model.Stopped:
		// A command that exited with 0 has succeeded, even if its run was never observed.
		if g == running && i.Desired == model.WantRunning {
			return verdictOf(i.ExitCode != nil && *i.ExitCode == 0)
		}
	case model.Failed: // a failed instance does not run, so a stop has succeeded
		if g != terminated {
			return verdictOf(g == stopped)
		}
	case model.Terminated, model.Terminating, model.Lost:
		if g != terminated || i.Status == model.Lost {
			return missed
		}
	}
	return undecided
}

func verdictOf(ok bool) verdict {
	if ok {
		return reached
	}
	return missed
}

type waitFlags struct {
	wanted  bool
	timeout time.Duration
}

func (w *waitFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&w.wanted, "wait", false, "wait until the operation is complete")
	f.DurationVar(&w.timeout, "wait-timeout", 2*time.Minute, "with --wait: maximum time to wait")
}

// goal returns what to wait for, or nil without --wait.
func (w *waitFlags) goal(g goal) *waiting {
	if !w.wanted {
		return nil
	}
	return &waiting{goal: g, timeout: w.timeout}
}

type waiting struct {
	goal    goal
	timeout time.Duration
}

// finish waits if --wait is set, then prints the instance.
func (a *app) finish(ctx context.Context, api *client.Client, i *client.Instance, w *waiting) error {
	var failure error
	if w != nil {
		line := startProgress(ctx, a.std.Err, instanceProgress(i))
		i, failure = await(ctx, api, i, w, func(i *client.Instance) { line.show(instanceProgress(i)) })
		line.stop()
	}
	if wait := (*waitError)(nil); failure != nil && !errors.As(failure, &wait) {
		return failure
	}
	err := a.write(i, func(out io.Writer) { a.printInstances(out, []*client.Instance{i}) })
	return errors.Join(failure, err)
}

// errDecided ends a watch once the result is known.
var errDecided = errors.New("decided")

// await waits until the instance reaches the goal, can no longer reach it, or the time is up, and calls show after each
// change. It returns the last known state.
func await(ctx context.Context, api *client.Client, i *client.Instance, w *waiting, show func(*client.Instance)) (*client.Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	outcome, present := undecided, false
	each := func(e client.Event) error {
		switch {
		case e.Instance != nil:
			i, present = e.Instance, true
			show(i)
			outcome = w.goal.judge(i)
		case e.Type == model.EventSynced && (!present || e.Left):
			outcome = w.goal.judge(nil)
		}
		if outcome != undecided {
			return errDecided
		}
		return nil
	}
	err := api.WatchHealth(ctx, &model.HealthFilter{InstanceID: &i.ID}, client.WatchOptions{}, each)
	err = pollInstance(api, i.ID).after(ctx, err, each)
	switch {
	case outcome == reached:
		return i, nil
	case outcome == missed:
		return i, &waitError{fmt.Sprintf("%s is %s instead of %s: %s; see muster instance show %s",
			i.ID, i.Status, w.goal, reasonOr(i), i.ID)}
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return i, &waitError{fmt.Sprintf("%s is still %s after %s instead of %s; the operation continues, see muster "+
			"instance show %s", i.ID, i.Status, span(w.timeout), w.goal, i.ID)}
	}
	return i, err
}

func reasonOr(i *client.Instance) string {
	if i.StatusReason == "" {
		return "no reason given"
	}
	return i.StatusReason
}
