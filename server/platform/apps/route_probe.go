package apps

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// startRouteProbes tries the new routes that are due in a project. The step of any of its apps can make a route due.
func (r *Area) startRouteProbes(ctx context.Context, v View, project string) {
	if r.FetchPage == nil {
		return
	}
	for _, trial := range hosts.DueTrials(v, project) {
		r.fronts.start("route of "+trial.Key, func() { r.probeRoute(ctx, project, trial.Key) })
	}
}

// probeRoute repeats the trial of a host until it is no longer due.
func (r *Area) probeRoute(ctx context.Context, project, key string) {
	for {
		v := r.View()
		due := hosts.DueTrials(v, project)
		k := slices.IndexFunc(due, func(trial hosts.RouteTrial) bool { return trial.Key == key })
		if k < 0 {
			return
		}
		failure := due[k].Run(ctx, v, r.FetchPage)
		if ctx.Err() != nil {
			return
		}
		r.CommitStep(ctx, "record the trial of "+key, func(v View, w *Writes) error {
			return r.recordRouteTrial(v, w, due[k], failure)
		})
		if !delay.Sleep(ctx, frontPause) {
			return
		}
	}
}

// recordRouteTrial also writes the app of a changed trial, so that its status and that of its project follow.
func (r *Area) recordRouteTrial(v View, w *Writes, trial hosts.RouteTrial, failure string) error {
	if err := trial.Record(v, w, failure, state.Stamp(r.Opts.Now())); err != nil || w.Empty() {
		return err
	}
	w.Then(func(v View, w *Writes) error {
		appstate.WriteApp(w, appstate.App(v, trial.App()).Clone(), "the new route of "+trial.Key+" was tried")
		return nil
	})
	return nil
}

// withRouteTrials returns the status of an app that would be RUNNING. The app is DEPLOYING while one of its new routes
// is tried, and its reason names a route that has failed.
func withRouteTrials(v View, a *model.App, reason model.Reason) (model.AppStatus, model.Reason) {
	isOwn := func(trial hosts.RouteTrial) bool { return trial.App() == a.ID }
	due, failed := hosts.DueTrials(v, a.Project), hosts.FailedTrials(v, a.Project)
	if k := slices.IndexFunc(due, isOwn); k >= 0 {
		return model.AppDeploying, model.Reason{Text: due[k].String()}
	}
	if k := slices.IndexFunc(failed, isOwn); k >= 0 {
		trial := failed[k]
		return model.AppRunning, model.Reason{Code: model.BecauseRouteFailed, Subject: trial.Key, Text: trial.String()}
	}
	return model.AppRunning, reason
}
