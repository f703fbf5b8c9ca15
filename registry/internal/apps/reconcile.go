package apps

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/discovery"
	"github.com/muster-cloud/muster/registry/internal/rollout"
)

// Run takes the steps of all apps until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	return controller.Loop{Hub: r.Hub, Pass: r.reconcileDueApps, LongestRest: controller.RetryAfter / 4}.Run(ctx)
}

func (r *Area) reconcileDueApps(ctx context.Context) time.Duration {
	next := controller.FullPassEvery
	work := r.unsettled.Take(ctx, r.Hub)
	for _, id := range dueApps(r.View(), work) {
		if wait, settled := r.reconcileApp(ctx, id); !settled {
			r.unsettled.Add(id)
			next = min(next, wait)
		}
	}
	return next
}

// dueApps returns the apps that a pass examines.
func dueApps(v View, work controller.Work[model.AppID]) []model.AppID {
	ids := work.Keys
	add := func(s *model.Service) {
		if s != nil && s.Replica != nil {
			ids[s.Replica.AppID] = true
		}
	}
	addInstance := func(i *model.Instance) {
		for _, s := range v.ServicesOf(i.ID) {
			add(s)
		}
	}
	if work.All {
		for a := range v.Apps() {
			ids[a.ID] = true
		}
	}
	for _, c := range work.Changes {
		switch {
		case c.App != nil:
			ids[c.App.ID] = true
		case c.Service != nil:
			add(c.Service)
		case c.Instance != nil:
			addInstance(c.Instance)
		case c.Entry != nil:
			for _, id := range discovery.OwningServices(c.Entry) {
				add(v.Service(id))
			}
		case c.Node != nil && (c.Status != c.PreviousStatus || c.Node.Drain != nil):
			for i := range v.InstancesOn(c.Node.UID) {
				addInstance(i)
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// reconcileApp commits the steps that an app can take now. It reports whether the app is as it should be, and otherwise
// when to examine it again at the latest.
func (r *Area) reconcileApp(ctx context.Context, id model.AppID) (wait time.Duration, settled bool) {
	const mostSteps = 16 // then other apps have their turn
	for range mostSteps {
		v := r.View()
		a := v.App(id)
		if a == nil {
			return 0, true
		}
		// A trial on the snapshot keeps apps that only wait out of the committer.
		o, trial, output := r.observeApp(v, a), &Writes{}, ""
		kind := r.stepApp(v, trial, o, "")
		if trial.Empty() {
			wait = min(controller.RetryAfter, cmp.Or(o.due, controller.RetryAfter))
			ended := a.Status == model.AppStopped || a.Status == model.AppFailed
			return wait, o.due == 0 && !o.moves() && (isSettled(a) || ended)
		}
		if kind == rollout.Fail {
			output = r.failureOutput(ctx, o)
		}
		tried := kind
		err := r.MutateAsSystem(ctx, func(v View, w *Writes) error {
			if now := v.App(id); now == nil || now.TargetRelease != a.TargetRelease {
				return errOutdated
			}
			if kind = r.stepApp(v, w, r.observeApp(v, v.App(id)), output); kind == rollout.Fail && tried != kind {
				return errOutdated // the output has not been collected
			}
			return nil
		})
		switch {
		case err == nil && kind != "" && r.RolloutStep != nil:
			r.RolloutStep(string(kind), a.Name)
		case err != nil && err != error(errOutdated):
			if ctx.Err() == nil {
				r.Logger.Warn("cannot commit the next step of an app; retrying", "app", a.Name, "err", err)
			}
			r.Stopwatches.Restart(id, string(id)) // the reports of nodes cannot be stored either
			return controller.RetryAfter, false
		}
	}
	return 0, false
}

var errOutdated = model.Errorf(model.Conflict, "the app has changed")

// The limits of the output that a failed release retains.
const (
	lastLines         = 20
	lastOutputTimeout = 3 * time.Second
)

// failureOutput returns the answers of the failed checks and the last log lines of the replica that fails a release.
func (r *Area) failureOutput(ctx context.Context, o *observedApp) string {
	s := cmp.Or(o.services[rollout.Next(o.state)[0].ID], o.pending())
	if s == nil {
		return ""
	}
	return r.LastOutputOf(ctx, s)
}

// LastOutputOf returns the answers of the failed checks and the last log lines of a service.
func (r *Area) LastOutputOf(ctx context.Context, s *model.Service) string {
	var checks, log strings.Builder
	for _, c := range r.fleet.CheckOutputs.FailedChecks(s.ID) {
		fmt.Fprintf(&checks, "check %s: %s\n", c.Name, model.Printable(c.Output, 300))
	}
	ctx, cancel := context.WithTimeout(ctx, lastOutputTimeout)
	defer cancel()
	log.WriteString(r.agentcalls.TailLog(ctx, s, lastLines))
	if i := r.View().AnyInstance(s.InstanceID); log.Len() == 0 && i != nil {
		log.WriteString(i.Output)
	}
	if log.Len() > 0 {
		fmt.Fprintf(&checks, "last lines of %s:\n", s.Name)
	}
	hidden := core.HideOutput(r.View(), log.String(), r.View().AnyInstance(s.InstanceID))
	return checks.String() + model.Storable(hidden, model.MaxOutputBytes)
}
