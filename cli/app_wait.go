package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// appPoll is the interval at which a wait asks for the app, in case its watch cannot connect.
const appPoll = time.Second

func declareAppWait(f *pflag.FlagSet, w *waitFlags) {
	f.BoolVar(&w.wanted, "wait", false, "show each step until the app is as requested, or its release has failed")
	f.DurationVar(&w.timeout, "wait-timeout", 30*time.Minute, "maximum time for --wait")
}

// finishDeployment prints what a deployment changes, waits if --wait is set, and prints the app.
func (a *app) finishDeployment(ctx context.Context, api *client.Client, d *client.Deployment, w waitFlags) error {
	if a.format == formatTable && (d.Release.Number > 1 || d.App.CurrentRelease != 0) { // at first, all is new
		printChanges(a.std.Err, d.Changes)
	}
	a.printVolumeOutcome(d)
	wait := appWait{api: api, app: d.App, release: d.Release}
	failure := a.awaitApp(ctx, &wait, w)
	if _, missed := errors.AsType[*waitError](failure); failure != nil && !missed {
		return failure
	}
	d.App, d.Release = wait.app, wait.release
	if failure != nil && d.Release.Status == model.ReleaseFailed {
		printOutput(a.std.Err, d.Release)
	}
	return errors.Join(failure, a.write(d, func(out io.Writer) { a.printApps(out, []*client.App{d.App}) }))
}

// finishApp waits if --wait is set, and prints the app.
func (a *app) finishApp(ctx context.Context, wait appWait, w waitFlags) error {
	o := wait.app
	failure := a.awaitApp(ctx, &wait, w)
	if _, missed := errors.AsType[*waitError](failure); failure != nil && !missed {
		return failure
	}
	if wait.gone && a.format == formatTable {
		_, err := fmt.Fprintf(a.std.Out, "%s was removed\n", pathOf(o))
		return errors.Join(failure, err)
	}
	return errors.Join(failure, a.write(wait.app, func(out io.Writer) { a.printApps(out, []*client.App{wait.app}) }))
}

// awaitApp prints one line for each state of the app until the wait is decided.
func (a *app) awaitApp(ctx context.Context, wait *appWait, w waitFlags) error {
	if !w.wanted {
		return nil
	}
	began, last := time.Now(), ""
	return wait.run(ctx, w.timeout, func(o *client.App) {
		text := fmt.Sprintf("%d/%d ready, %d on release %d  %s", o.ReadyReplicas, o.Replicas, o.UpdatedReplicas,
			cmp.Or(o.TargetRelease, o.LatestRelease),
			oneLine(strings.TrimSuffix(string(o.Status)+": "+o.StatusReason, ": ")))
		if text != last {
			_, _ = fmt.Fprintf(a.std.Err, "%4.0fs  %s\n", time.Since(began).Seconds(), text)
		}
		last = text
	})
}

// appWait waits until an app is as a mutation has requested.
type appWait struct {
	api     *client.Client
	app     *client.App     // the last known state
	release *client.Release // to be rolled out; nil: none
	pauses  bool            // the mutation has paused the rollout
	gone    bool
}

// run calls show with each new state of the app. It returns a *waitError if the app can no longer get there, or if the
// time is up.
func (w *appWait) run(ctx context.Context, timeout time.Duration, show func(*client.App)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	id, requested := w.app.ID, *w.app
	events := make(chan *client.App)
	watching.Go(func() { // if it fails, polling continues
		_ = w.api.WatchApps(ctx, &model.AppFilter{ID: &id}, client.WatchOptions{}, func(e client.Event) error {
			select {
			case events <- e.App:
			case <-ctx.Done():
			}
			return ctx.Err()
		})
	})
	for show(w.app); ; {
		done, err := w.judge(ctx, &requested)
		if done || err != nil && model.CodeOf(err) != model.Unavailable && ctx.Err() == nil {
			return err
		}
		var next *client.App
		select {
		case next = <-events:
		case <-time.After(appPoll):
			next, err = w.api.App(ctx, id)
			w.gone = model.CodeOf(err) == model.NotFound
		case <-ctx.Done():
			return w.late(ctx.Err(), timeout)
		}
		if next != nil && next.Revision > w.app.Revision {
			w.app = next
			show(next)
		}
	}
}

func (w *appWait) late(err error, timeout time.Duration) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &waitError{fmt.Sprintf("%s is still %s after %s: %s; the operation continues, see muster app show %s",
		w.app.Name, w.app.Status, span(timeout), w.app.StatusReason, pathOf(w.app))}
}

// judge reports whether the wait is decided, with a *waitError if it has missed its goal.
func (w *appWait) judge(ctx context.Context, requested *client.App) (done bool, err error) {
	o := w.app
	switch {
	case w.gone && requested.Desired == model.WantTerminated:
		return true, nil
	case w.gone:
		return true, &waitError{o.Name + " was removed meanwhile"}
	case o.Desired != requested.Desired:
		return true, &waitError{fmt.Sprintf("%s is %s because of a later request", o.Name, o.Status)}
	case w.release != nil && (o.TargetRelease != w.release.Number || o.Status == model.AppRunning):
		return w.judgeRelease(ctx)
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0 && !waitsForRoom(o):
		return true, &waitError{o.Name + " is DEGRADED: " + o.StatusReason}
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0:
		return true, &waitError{fmt.Sprintf("%s is DEGRADED: %s; add room, or scale it down", o.Name, o.StatusReason)}
	case o.Status == model.AppPaused && requested.Paused && !w.pauses:
		return true, &waitError{fmt.Sprintf("%s: see muster app resume %s", o.StatusReason, pathOf(o))}
	case o.Status == model.AppFailed:
		return true, &waitError{o.Name + " is FAILED: " + o.StatusReason}
	}
	paused := o.Status == model.AppPaused && w.pauses
	return o.Status == model.AppRunning || o.Status == model.AppStopped || paused, nil
}

// judgeRelease decides a wait for a release that runs, or that is no longer the target.
func (w *appWait) judgeRelease(ctx context.Context) (done bool, err error) {
	releases, err := w.api.AppReleases(ctx, w.app.ID)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == w.release.Number })
	if i >= 0 {
		w.release = releases[i]
	}
	name := fmt.Sprintf("release %d of %s", w.release.Number, w.app.Name)
	switch r := w.release; {
	case r.Status == model.ReleaseCurrent, r.Status == model.ReleaseReplaced:
		return true, nil
	case r.Status == model.ReleaseRollingOut: // the app has no replicas, or is older than this answer
		return w.app.Replicas == 0, nil
	case r.Status == model.ReleaseFailed && w.app.Status == model.AppDeploying && w.app.LatestRelease == r.Number:
		return false, nil // the app is returning to the release before
	case r.Status != model.ReleaseFailed:
		return true, &waitError{fmt.Sprintf("%s was superseded: %s; see muster app history %s",
			name, r.StatusReason, pathOf(w.app))}
	case w.app.CurrentRelease == 0:
		return true, &waitError{fmt.Sprintf("%s has failed: %s; correct it and deploy again", name, r.StatusReason)}
	default:
		return true, &waitError{fmt.Sprintf("%s has failed: %s; the app is %s on release %d",
			name, r.StatusReason, w.app.Status, w.app.CurrentRelease)}
	}
}
