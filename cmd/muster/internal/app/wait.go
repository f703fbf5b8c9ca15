package app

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
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/host"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/volume"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// patienceFor returns how long a wait tolerates that an app is DEGRADED.
func patienceFor(o *client.App) time.Duration {
	switch o.ReasonCode {
	case model.BecauseVolumeMissing: // the disk of the volume may just have been mounted
		return 15 * time.Second
	case model.BecauseVolumeReleasing: // as after muster run
		return time.Minute
	}
	return 0
}

func declareAppWait(f *pflag.FlagSet, w *kit.WaitFlags) {
	f.BoolVar(&w.Wanted, "wait", false, "show each step until the app is as requested, or its release has failed")
	f.DurationVar(&w.Timeout, "wait-timeout", 30*time.Minute, "maximum time for --wait")
}

// outcome is the result that a deployment prints.
type outcome struct {
	*client.Deployment
	Unchanged bool      `json:"unchanged,omitempty"`
	Addresses []string  `json:"addresses"`
	Hosts     host.List `json:"hosts,omitempty"`

	described []string // Addresses, each with who reaches it
}

// finishOutcome prints what a deployment changes, waits if --wait is set, and prints the app with its address.
func finishOutcome(ctx context.Context, cli *kit.CLI, api *client.Client, o outcome, w kit.WaitFlags) error {
	d, name := o.Deployment, output.AppPath(o.App)
	if cli.Format == output.AsTable && o.Unchanged {
		_, _ = fmt.Fprintf(cli.Std.Err, "%s is unchanged: it keeps release %d\n", name, d.Release.Number)
	}
	if cli.Format == output.AsTable && (d.Release.Number > 1 || d.App.CurrentRelease != 0) { // at first, all is new
		printChanges(cli.Std.Err, d.Changes)
	}
	volume.PrintPlanOutcome(cli, d)
	wait := Wait{API: api, App: d.App, release: d.Release}
	failure := awaitApp(ctx, cli, &wait, w)
	if _, missed := errors.AsType[*exit.WaitError](failure); failure != nil && !missed {
		return failure
	}
	d.App, d.Release = wait.App, wait.release
	deferred := host.DeferredWarnings(d.Warnings)
	if failure == nil && w.Wanted && len(deferred) > 0 && d.App.ReasonCode == model.BecauseRouteFailed {
		failure, deferred = &exit.WaitError{Text: d.App.StatusReason + "; correct it and deploy again"}, nil
	}
	if failure == nil && w.Wanted && len(deferred) > 0 {
		failure = awaitOtherRollouts(ctx, api, d.App, deferred, w.Timeout)
	}
	if failure != nil && d.Release.Status == model.ReleaseFailed {
		printOutput(cli.Std.Err, d.Release)
		if d.Release.Output != "" {
			_, _ = fmt.Fprintf(cli.Std.Err, "  the whole log: muster logs %s --release %d\n", name, d.Release.Number)
		}
	}
	if failure != nil {
		volume.PrintWarnings(cli, deferred)
	}
	o.Addresses, o.described = readAddresses(ctx, cli, api, d)
	if w.Wanted && failure == nil {
		o.Hosts = host.Await(ctx, api, d.App.ID)
		failure = checkNoneClosed(o.Hosts)
	} else {
		o.Hosts, _ = api.AppHosts(ctx, d.App.ID) // the deployment was accepted in any case
	}
	if failure == nil && cli.Format == output.AsTable {
		printAddresses(cli.Std.Err, o)
	}
	return errors.Join(failure, cli.PrintResult(o, func(out io.Writer) { Listing(cli).PrintTable(out, d.App) }))
}

// awaitOtherRollouts waits for the project of an app, if a change of its domains has outlasted its own rollout.
func awaitOtherRollouts(
	ctx context.Context, api *client.Client, a *client.App, deferred []model.Warning, timeout time.Duration,
) error {
	hosts := host.Await(ctx, api, a.ID)
	stillWaits := func(h model.Host) bool {
		return slices.ContainsFunc(deferred, func(w model.Warning) bool { return strings.Contains(h.StatusReason, w.Message) })
	}
	if !slices.ContainsFunc(hosts, stillWaits) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	state, err := api.WaitForProject(ctx, a.Project, func(*model.AppliedProject) {})
	if errors.Is(err, context.DeadlineExceeded) {
		return &exit.WaitError{Text: a.Project + " has not settled in time; see muster project show " + a.Project}
	}
	if err == nil && state.Status == model.ProjectFailed {
		return &exit.WaitError{Text: a.Project + " is FAILED; see muster why " + a.Project}
	}
	return err
}

// checkNoneClosed fails if an unfinished update still keeps a domain closed. The deployment has then not reached its
// visitors.
func checkNoneClosed(hosts host.List) error {
	for _, h := range hosts {
		if slices.Contains(h.Withheld, routing.OldRelease) {
			return &exit.WaitError{Text: h.URL + " is not served: " + h.StatusReason}
		}
	}
	return nil
}

// finishApp waits if --wait is set, and prints the app.
func finishApp(ctx context.Context, cli *kit.CLI, wait Wait, w kit.WaitFlags) error {
	o := wait.App
	failure := awaitApp(ctx, cli, &wait, w)
	if _, missed := errors.AsType[*exit.WaitError](failure); failure != nil && !missed {
		return failure
	}
	if wait.gone && cli.Format == output.AsTable {
		_, err := fmt.Fprintf(cli.Std.Out, "%s was removed\n", output.AppPath(o))
		return errors.Join(failure, err)
	}
	return errors.Join(failure, cli.PrintResult(wait.App, func(out io.Writer) {
		Listing(cli).PrintTable(out, wait.App)
	}))
}

// awaitApp prints what happens to the app until the wait is decided.
func awaitApp(ctx context.Context, cli *kit.CLI, wait *Wait, w kit.WaitFlags) error {
	if !w.Wanted {
		return nil
	}
	timeline := output.NewTimeline(cli.Std.Err, 0)
	defer timeline.Close()
	return wait.Run(ctx, w.Timeout, func(o *client.App) {
		state := fmt.Sprintf("%d/%d ready, %d on release %d  %s", o.ReadyReplicas, o.Replicas, o.UpdatedReplicas,
			cmp.Or(o.TargetRelease, o.LatestRelease), o.Status)
		timeline.Note("", state, o.StatusReason, IsNews(o))
	})
}

// IsNews reports whether the reason of an app is more than a usual step of a rollout or a removal.
func IsNews(o *client.App) bool {
	isUnderWay := o.Status == model.AppDeploying || o.Status == model.AppStopping || o.Status == model.AppRemoving
	isTroubled := o.ReasonCode != "" && o.ReasonCode != model.BecauseWatched
	return !isUnderWay || isTroubled
}

// Wait waits until an app is as a mutation has requested.
type Wait struct {
	API     *client.Client
	App     *client.App     // the last known state
	release *client.Release // to be rolled out; nil: none
	pauses  bool            // the mutation has paused the rollout
	gone    bool
	began   time.Time
}

// Run calls show with each new state of the app. It returns a *WaitError if the app can no longer get there, or if the
// time is up.
func (w *Wait) Run(ctx context.Context, timeout time.Duration, show func(*client.App)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	w.began = time.Now()
	id, requested := w.App.ID, *w.App
	events := make(chan *client.App)
	watching.Go(func() { // if it fails, polling continues
		_ = w.API.WatchApps(ctx, &model.AppFilter{ID: &id}, client.WatchOptions{}, func(e client.Event) error {
			select {
			case events <- e.App:
			case <-ctx.Done():
			}
			return ctx.Err()
		})
	})
	show(w.App)
	for {
		done, err := w.judge(ctx, &requested)
		hasFailed := err != nil && model.CodeOf(err) != model.Unavailable && ctx.Err() == nil
		if done || hasFailed {
			return err
		}
		var next *client.App
		select {
		case next = <-events:
		case <-time.After(kit.AppPollInterval):
			next, err = w.API.App(ctx, id)
			w.gone = model.CodeOf(err) == model.NotFound
		case <-ctx.Done():
			return w.late(ctx.Err(), timeout)
		}
		if next != nil && next.Revision > w.App.Revision {
			w.App = next
			show(next)
		}
	}
}

func (w *Wait) late(err error, timeout time.Duration) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &exit.WaitError{Text: fmt.Sprintf(
		"%s is still %s after %s: %s; the operation continues, see muster app show %[1]s",
		output.AppPath(w.App), w.App.Status, output.FormatDuration(timeout), w.App.StatusReason)}
}

// judge reports whether the wait is decided, with a *WaitError if it has missed its goal.
func (w *Wait) judge(ctx context.Context, requested *client.App) (done bool, err error) {
	o, name := w.App, output.AppPath(w.App)
	settled := o.Status == model.AppRunning || o.Status == model.AppCompleted
	switch {
	case w.gone && requested.Desired == model.WantTerminated:
		return true, nil
	case w.gone:
		return true, &exit.WaitError{Text: name + " was removed meanwhile"}
	case o.Desired != requested.Desired:
		return true, &exit.WaitError{Text: fmt.Sprintf("%s is %s because of a later request", name, o.Status)}
	case w.release != nil && (o.TargetRelease != w.release.Number || settled):
		return w.judgeRelease(ctx)
	case o.Status == model.AppDegraded && time.Since(w.began) < patienceFor(o):
		return false, nil
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0 && !waitsForRoom(o), keepsFailedRelease(o):
		return true, &exit.WaitError{Text: name + " is DEGRADED: " + o.StatusReason}
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0:
		return true, &exit.WaitError{
			Text: fmt.Sprintf("%s is DEGRADED: %s; add capacity, or scale it down", name, o.StatusReason),
		}
	case o.Status == model.AppPaused && requested.Paused && !w.pauses:
		return true, &exit.WaitError{
			Text: fmt.Sprintf("%s: see muster app resume %s", o.StatusReason, output.AppPath(o)),
		}
	case o.Status == model.AppFailed:
		return true, &exit.WaitError{Text: name + " is FAILED: " + o.StatusReason}
	}
	paused := o.Status == model.AppPaused && w.pauses
	return settled || o.Status == model.AppStopped || paused, nil
}

// keepsFailedRelease reports whether an app stays on a release whose front page fails.
func keepsFailedRelease(o *client.App) bool {
	return o.Status == model.AppDegraded && o.ReasonCode == model.BecauseReleaseFailed
}

// judgeRelease decides a wait for a release that runs, or that is no longer the target.
func (w *Wait) judgeRelease(ctx context.Context) (done bool, err error) {
	releases, err := w.API.AppReleases(ctx, w.App.ID)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == w.release.Number })
	if i >= 0 {
		w.release = releases[i]
	}
	name := fmt.Sprintf("release %d of %s", w.release.Number, output.AppPath(w.App))
	switch r := w.release; {
	case r.Status == model.ReleaseCurrent, r.Status == model.ReleaseReplaced:
		return true, nil
	case r.Status == model.ReleaseRollingOut: // the app has no replicas, or is older than this answer
		return w.App.Replicas == 0, nil
	case r.Status == model.ReleaseFailed && w.App.Status == model.AppDeploying && w.App.LatestRelease == r.Number:
		return false, nil // the app is returning to the release before
	case r.Status != model.ReleaseFailed:
		return true, &exit.WaitError{Text: fmt.Sprintf("%s was superseded: %s; see muster app history %s",
			name, r.StatusReason, output.AppPath(w.App))}
	case w.App.CurrentRelease == 0:
		return true, &exit.WaitError{
			Text: fmt.Sprintf("%s has failed: %s; correct it and deploy again", name, r.StatusReason),
		}
	case w.App.Status == model.AppRunning: // which its row shows as ROLLED_BACK
		return true, &exit.WaitError{Text: fmt.Sprintf("%s has failed: %s; the app is back on release %d",
			name, r.StatusReason, w.App.CurrentRelease)}
	default:
		return true, &exit.WaitError{Text: fmt.Sprintf("%s has failed: %s; the app is %s on release %d",
			name, r.StatusReason, w.App.Status, w.App.CurrentRelease)}
	}
}

// AwaitLatestRelease shows the rollout of an app's newest release until it is decided. It does not wait for an app that
// is stopped or paused.
func AwaitLatestRelease(ctx context.Context, cli *kit.CLI, api *client.Client, name string, w kit.WaitFlags) error {
	a, err := api.App(ctx, model.AppID(name))
	if err != nil {
		return err
	}
	if a.Paused || a.Desired != model.WantRunning {
		cli.Notify("%s is %s, and gets release %d when it continues", name, a.Status, a.LatestRelease)
		return nil
	}
	wait := Wait{API: api, App: a, release: &client.Release{}}
	wait.release.Number = a.LatestRelease
	cli.Notify("%s:", name)
	return awaitApp(ctx, cli, &wait, w)
}
