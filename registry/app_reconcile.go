package registry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/rollout"
)

// appReconciler knows which apps need attention. Everything that a rollout depends on is in the state, so a server that
// was killed continues where it was. It is used by a single goroutine.
type appReconciler struct {
	changes recentChanges
	full    time.Time            // when all apps were last examined
	waiting map[model.AppID]bool // apps that are not as they should be
}

// reconcileApps takes the steps of all apps until ctx ends.
func (r *Registry) reconcileApps(ctx context.Context) error {
	g := &appReconciler{waiting: map[model.AppID]bool{}}
	for {
		changed := r.Hub.Changed() // requested before reading the state, so that no change is missed
		began, next := time.Now(), fullEvery
		changes, known := g.changes.next(ctx, r.Hub)
		for _, id := range g.due(r.View(), changes, known) {
			wait, settled := r.reconcileApp(ctx, id)
			if delete(g.waiting, id); !settled {
				g.waiting[id], next = true, min(next, wait)
			}
		}
		rest := min(restFactor*time.Since(began), recheckEvery/4)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			if pause(ctx, max(changePause, rest)) != nil {
				return nil
			}
		case <-time.After(next):
		}
	}
}

// due returns the apps to examine after some changes. known is false if there may be more changes.
func (g *appReconciler) due(v View, changes []*model.Change, known bool) []model.AppID {
	ids := maps.Clone(g.waiting)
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
	if !known || time.Since(g.full) >= fullEvery {
		g.full, changes = time.Now(), nil
		for a := range v.Apps() {
			ids[a.ID] = true
		}
	}
	for _, c := range changes {
		switch {
		case c.App != nil:
			ids[c.App.ID] = true
		case c.Service != nil:
			add(c.Service)
		case c.Instance != nil:
			addInstance(c.Instance)
		case c.Entry != nil:
			for _, id := range owningServices(c.Entry) {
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
func (r *Registry) reconcileApp(ctx context.Context, id model.AppID) (wait time.Duration, settled bool) {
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
			wait = min(recheckEvery, cmp.Or(o.due, recheckEvery))
			ended := a.Status == model.AppStopped || a.Status == model.AppFailed
			return wait, o.due == 0 && !o.moves() && (a.Status == model.AppRunning || ended)
		}
		if kind == rollout.Fail {
			output = r.lastWords(ctx, o)
		}
		tried := kind
		err := r.system(ctx, func(v View, w *Writes) error {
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
			return recheckEvery, false
		}
	}
	return 0, false
}

var errOutdated = model.Errorf(model.Conflict, "the app has changed")

// The limits of the output that a failed release retains.
const (
	lastLines     = 20
	lastWordsTime = 3 * time.Second
)

// lastWords returns the answers of the failed checks and the last log lines of the replica that fails a release.
func (r *Registry) lastWords(ctx context.Context, o *observedApp) string {
	s := cmp.Or(o.services[rollout.Next(o.state)[0].ID], o.pending())
	if s == nil {
		return ""
	}
	return r.lastWordsOf(ctx, s)
}

func (r *Registry) lastWordsOf(ctx context.Context, s *model.Service) string {
	var checks, log strings.Builder
	for _, c := range r.outputs.failed(s.ID) {
		fmt.Fprintf(&checks, "check %s: %s\n", c.Name, model.Printable(hideValues(c.Output, s.Env), 300))
	}
	ctx, cancel := context.WithTimeout(ctx, lastWordsTime)
	defer cancel()
	reader := &logReader{in: model.InstanceLogsInput{ID: s.InstanceID, Tail: new(lastLines)}, service: s.ID}
	reader.yield = func(p *model.LogPiece) error {
		log.WriteString(p.Text)
		return nil
	}
	_ = r.readLog(ctx, reader, nil) // without the node, the reason has to do
	if i := r.View().AnyInstance(s.InstanceID); log.Len() == 0 && i != nil {
		log.WriteString(i.Output)
	}
	if log.Len() > 0 {
		fmt.Fprintf(&checks, "last lines of %s:\n", s.Name)
	}
	return checks.String() + model.Storable(hideValues(log.String(), s.Env), model.MaxOutputBytes)
}
