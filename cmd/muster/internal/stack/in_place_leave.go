package stack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// stopLease is the time after which the server starts the stopped writers again if this command no longer runs.
const stopLease = 30 * time.Second

func leavesPlace(b *compose.Bind) bool { return b.ChangesPlace() && !isInPlace(b) }

// stopWritersInPlace stops the services that write to a path which is about to be copied, so that the copy has their
// last write. The deployment starts them again, or else resumeWriters.
func (u *up) stopWritersInPlace(ctx context.Context) error {
	var writers []string
	for _, b := range u.bindsThat(leavesPlace) {
		writers = append(writers, b.Writers()...)
	}
	writers = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(writers))),
		func(name string) bool { return !u.paths.isRunning(name) })
	if len(writers) == 0 || u.flags.plan {
		return nil
	}
	if err := u.checkBeforeStop(ctx); err != nil {
		return err
	}
	live := &liveProject{composeCLI: &composeCLI{CLI: u.CLI}, api: u.api, name: u.result.Project, files: u.project.Files}
	live.source = u.flags.Flags
	live.resumeAfter = new(stopLease)
	if err := live.refresh(ctx); err != nil {
		return err
	}
	apps, err := live.selectApps(writers)
	if err != nil {
		return err
	}
	u.Notify("stopping %s for the copy", output.JoinWords(writers, "and"))
	u.paths.stopped = writers
	return live.stopApps(ctx, apps, graceFlag{-1})
}

// keepWritersStopped renews the stop of stopWritersInPlace during a deployment, also that of a killed command.
func (u *up) keepWritersStopped(ctx context.Context, deploy func() error) error {
	if u.flags.plan || len(u.bindsThat(leavesPlace)) == 0 {
		return deploy()
	}
	var renewals sync.WaitGroup
	defer renewals.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in := model.ProjectAppsInput{Name: u.result.Project, ResumeAfter: new(stopLease)}
	renewals.Go(func() {
		for {
			_, _ = u.api.StartProject(ctx, in) // if the stop runs out, the server refuses the copy
			if !delay.Sleep(ctx, stopLease/3) {
				return
			}
		}
	})
	return u.resumeWriters(ctx, deploy())
}

// checkBeforeStop plans without the copies, so that a refusal or a "no" costs no outage.
func (u *up) checkBeforeStop(ctx context.Context) error {
	described := len(u.checkout.Paths)
	defer func() { u.checkout.Paths = u.checkout.Paths[:described] }()
	for _, b := range u.bindsThat(leavesPlace) {
		u.rememberPath(describeInPlace(b))
	}
	plan, err := u.planProject(ctx)
	if model.CodeOf(err) == model.Invalid { // perhaps because an image has yet to be built
		return nil
	} else if err != nil {
		return err
	}
	return u.askConsent(ctx, plan)
}

// resumeWriters starts what stopWritersInPlace has stopped, if the deployment has failed or was interrupted.
func (u *up) resumeWriters(ctx context.Context, failure error) error {
	if failure == nil || len(u.paths.stopped) == 0 {
		return failure
	}
	in := model.ProjectAppsInput{Name: u.result.Project, Apps: u.paths.stopped, NoDeps: true}
	if _, err := u.api.StartProject(context.WithoutCancel(ctx), in); err != nil {
		return errors.Join(failure, fmt.Errorf("the services are still stopped; run muster compose start: %w", err))
	}
	u.Notify("started %s again", output.JoinWords(u.paths.stopped, "and"))
	return failure
}

// readRunningApps notes which apps of the project may write now.
func (u *up) readRunningApps(ctx context.Context) error {
	if len(u.project.Binds) == 0 || u.base.Version == 0 {
		return nil
	}
	apps, err := kit.Collect(u.api.AllApps(ctx, &model.AppFilter{Project: &u.result.Project}))
	for _, o := range apps {
		if o.Replicas > 0 && (&liveApp{App: o}).mayWrite() {
			u.paths.running = append(u.paths.running, o.Name)
		}
	}
	return err
}

// omitLeftPlaces drops the warnings that an app leaves its data behind, if all of that is copied for it.
func (u *up) omitLeftPlaces(plan *model.ProjectPlan) {
	leaving := u.bindsThat(leavesPlace)
	isLost := func(v model.PlannedVolume) bool {
		isCopied := func(b *compose.Bind) bool { return compose.ResolveLinks(b.Local) == v.Volume }
		return v.Use == model.UseLeftBehind && !slices.ContainsFunc(leaving, isCopied)
	}
	for _, a := range plan.Apps {
		if len(leaving) > 0 && a.Plan != nil && !slices.ContainsFunc(a.Plan.Volumes, isLost) {
			a.Plan.Warnings = slices.DeleteFunc(a.Plan.Warnings, func(w model.Warning) bool {
				if w.Code == model.WarnVolumeLeftBehind && w.Risk != "" { // the server cannot know of the copy
					u.Consent.Accept(w.Risk)
				}
				return w.Code == model.WarnVolumeLeftBehind
			})
		}
	}
}
