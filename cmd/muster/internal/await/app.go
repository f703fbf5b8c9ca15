package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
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

// App prints what happens to the app until the wait is decided.
func App(ctx context.Context, cli *kit.CLI, wait *AppWait, w kit.WaitFlags) error {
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

// AppWait waits until an app is as a mutation has requested.
type AppWait struct {
	API     *client.Client
	App     *client.App     // the last known state
	Release *client.Release // to be rolled out; nil: none
	Pauses  bool            // the mutation has paused the rollout
	Gone    bool
	began   time.Time
}

// Run calls show with each new state of the app. It returns a *WaitError if the app can no longer get there, or if the
// time is up.
func (w *AppWait) Run(ctx context.Context, timeout time.Duration, show func(*client.App)) error {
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
			w.Gone = model.CodeOf(err) == model.NotFound
		case <-ctx.Done():
			return w.late(ctx.Err(), timeout)
		}
		if next != nil && next.Revision > w.App.Revision {
			w.App = next
			show(next)
		}
	}
}

func (w *AppWait) late(err error, timeout time.Duration) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &exit.WaitError{Text: fmt.Sprintf(
		"%s is still %s after %s: %s; the operation continues, see muster app show %[1]s",
		output.AppPath(w.App), w.App.Status, output.FormatDuration(timeout), w.App.StatusReason)}
}

// judge reports whether the wait is decided, with a *WaitError if it has missed its goal.
func (w *AppWait) judge(ctx context.Context, requested *client.App) (done bool, err error) {
	o, name := w.App, output.AppPath(w.App)
	settled := o.Status == model.AppRunning || o.Status == model.AppCompleted
	switch {
	case w.Gone && requested.Desired == model.WantTerminated:
		return true, nil
	case w.Gone:
		return true, &exit.WaitError{Text: name + " was removed meanwhile"}
	case o.Desired != requested.Desired:
		return true, &exit.WaitError{Text: fmt.Sprintf("%s is %s because of a later request", name, o.Status)}
	case w.Release != nil && (o.TargetRelease != w.Release.Number || settled):
		return w.judgeRelease(ctx)
	case o.Status == model.AppDegraded && time.Since(w.began) < patienceFor(o):
		return false, nil
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0 && !waitsForRoom(o), keepsFailedRelease(o):
		return true, &exit.WaitError{Text: name + " is DEGRADED: " + o.StatusReason}
	case o.Status == model.AppDegraded && o.WaitingReplicas > 0:
		return true, &exit.WaitError{
			Text: fmt.Sprintf("%s is DEGRADED: %s; add capacity, or scale it down", name, o.StatusReason),
		}
	case o.Status == model.AppPaused && requested.Paused && !w.Pauses:
		return true, &exit.WaitError{
			Text: fmt.Sprintf("%s: see muster app resume %s", o.StatusReason, output.AppPath(o)),
		}
	case o.Status == model.AppFailed:
		return true, &exit.WaitError{Text: name + " is FAILED: " + o.StatusReason}
	}
	paused := o.Status == model.AppPaused && w.Pauses
	return settled || o.Status == model.AppStopped || paused, nil
}

// keepsFailedRelease reports whether an app stays on a release whose front page fails.
func keepsFailedRelease(o *client.App) bool {
	return o.Status == model.AppDegraded && o.ReasonCode == model.BecauseReleaseFailed
}

// judgeRelease decides a wait for a release that runs, or that is no longer the target.
func (w *AppWait) judgeRelease(ctx context.Context) (done bool, err error) {
	releases, err := w.API.AppReleases(ctx, w.App.ID)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == w.Release.Number })
	if i >= 0 {
		w.Release = releases[i]
	}
	name := fmt.Sprintf("release %d of %s", w.Release.Number, output.AppPath(w.App))
	switch r := w.Release; {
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

// LatestRelease shows the rollout of an app's newest release until it is decided. It does not wait for an app that
// is stopped or paused.
func LatestRelease(ctx context.Context, cli *kit.CLI, api *client.Client, name string, w kit.WaitFlags) error {
	a, err := api.App(ctx, model.AppID(name))
	if err != nil {
		return err
	}
	if a.Paused || a.Desired != model.WantRunning {
		cli.Notify("%s is %s, and gets release %d when it continues", name, a.Status, a.LatestRelease)
		return nil
	}
	wait := AppWait{API: api, App: a, Release: &client.Release{}}
	wait.Release.Number = a.LatestRelease
	cli.Notify("%s:", name)
	return App(ctx, cli, &wait, w)
}

// waitsForRoom reports whether replicas wait for room, and not for something else, such as a lost volume.
func waitsForRoom(o *client.App) bool {
	return o.WaitingReplicas > 0 && o.ReasonCode.LacksRoom()
}
