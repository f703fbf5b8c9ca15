package registry

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// App returns the app with an id, a name in the default project, or a path such as shop/web; nil when there is none.
func (s Seen) App(id muster.AppID) *muster.App { return findApp(s.view(), id) }

func findApp(v View, id muster.AppID) *muster.App {
	if a := v.App(id); a != nil {
		return a
	}
	return v.AppAt(strings.TrimPrefix(string(id), muster.DefaultProject+"/"))
}

// Apps returns a page of the apps in order of their number.
func (s Seen) Apps(f *muster.AppFilter, page muster.PageInput) (*muster.AppConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := parseEdge(page.After, func(key string) bool {
		return key == string(muster.AppIDOf(state.SequenceNumber(key)))
	})
	if err != nil {
		return nil, err
	}
	all := state.Where(s.view().Apps(), f.Matches)
	past := func(a *muster.App) bool { return state.SequenceNumber(string(a.ID)) > state.SequenceNumber(after) }
	apps, info := take(state.Where(all, past), limit, after, func(a *muster.App) string { return string(a.ID) })
	c := &muster.AppConnection{Edges: []*muster.AppEdge{}, PageInfo: info, Count: func() int { return count(all) }}
	for _, a := range apps {
		c.Edges = append(c.Edges, &muster.AppEdge{Cursor: edge(string(a.ID)), Node: a})
	}
	return c, nil
}

// Releases returns the retained releases of an app, newest first.
func (r *Registry) Releases(a *muster.App) []*muster.Release {
	return append([]*muster.Release{}, r.View().Releases(a.ID)...)
}

// ReplicasOf returns the services of an app that are not removed, in order of their replica numbers.
func (r *Registry) ReplicasOf(a *muster.App) []*muster.Service {
	present := func(s *muster.Service) bool { return !s.Gone() }
	all := slices.AppendSeq([]*muster.Service{}, state.Where(r.View().ReplicasOf(a.ID), present))
	slices.SortStableFunc(all, func(a, b *muster.Service) int { return a.Replica.Number - b.Replica.Number })
	return all
}

// WatchApps streams the changes of the apps that match the filter.
func (r *Registry) WatchApps(ctx context.Context, f *muster.AppFilter, q watch.Request) (<-chan *muster.Event, error) {
	seen := r.Seen(ctx)
	return r.Hub.Serve(ctx, watch.Spec{
		Match:    seen.matched(func(c *muster.Change) (bool, bool) { return matchApp(c, f) }),
		Snapshot: seen.snapshot(func(v View) []state.Walk { return []state.Walk{v.WalkApps(f.Matches)} }),
	}, q)
}

// matchApp does the same as matchNode for apps.
func matchApp(c *muster.Change, f *muster.AppFilter) (deliver, left bool) {
	if c.Kind != muster.KindApp {
		return false, false
	}
	now := f.Matches(c.App) && !c.Deleted
	if now || c.PreviousRevision == 0 {
		return now, false
	}
	before := *c.App
	before.Status = muster.AppStatus(c.PreviousStatus)
	was := f.Matches(&before)
	return was, was
}

// ScaleApp sets the number of replicas. Those with the highest numbers are removed first.
func (r *Registry) ScaleApp(ctx context.Context, in muster.ScaleAppInput) (*muster.App, int64, error) {
	d, err := r.ScaleAppWithWarnings(ctx, in)
	if err != nil {
		return nil, 0, err
	}
	return d.App, d.Revision, nil
}

// ScaleAppWithWarnings is ScaleApp that also returns the volumes of the replicas, and the warnings about them.
func (r *Registry) ScaleAppWithWarnings(ctx context.Context, in muster.ScaleAppInput) (*Deployment, error) {
	if err := muster.CheckReplicas(in.Replicas); err != nil {
		return nil, err
	}
	return r.redeploy(ctx, in.ID, "", in, func(v View, w *Writes, a *muster.App) (*muster.Release, error) {
		if a.Replicas != in.Replicas {
			reason := fmt.Sprintf("scaling from %d to %d replicas", a.Replicas, in.Replicas)
			a.Replicas = in.Replicas
			r.order(w, a, reason)
		}
		return v.Release(a.ID, cmp.Or(a.TargetRelease, a.LatestRelease)), nil
	})
}

// StopApp removes all replicas. The app keeps its settings, releases and volumes.
func (r *Registry) StopApp(ctx context.Context, id muster.AppID) (*muster.App, int64, error) {
	return r.changeApp(ctx, id, func(a *muster.App) (string, error) {
		if a.Desired == muster.WantStopped {
			return "", nil
		}
		a.Desired = muster.WantStopped
		return "a stop was requested", nil
	})
}

// StartApp starts the replicas of a stopped app.
func (r *Registry) StartApp(ctx context.Context, id muster.AppID) (*muster.App, int64, error) {
	return r.changeApp(ctx, id, func(a *muster.App) (string, error) {
		if a.TargetRelease == 0 {
			return "", noRelease(a)
		}
		if a.Desired == muster.WantRunning {
			return "", nil
		}
		a.Desired, a.Baseline = muster.WantRunning, 0
		return "a start was requested", nil
	})
}

// RemoveApp removes all replicas, and then the app with its releases. Volumes stay.
func (r *Registry) RemoveApp(ctx context.Context, id muster.AppID) (*muster.App, int64, error) {
	if a := r.Seen(ctx).App(id); a != nil && a.Desired == muster.WantTerminated {
		return a, a.Revision, nil
	}
	return r.changeApp(ctx, id, func(a *muster.App) (string, error) {
		a.Desired = muster.WantTerminated
		return "removal was requested", nil
	})
}

// PauseRollout keeps a rollout from replacing further replicas. Replacements that have begun are completed.
func (r *Registry) PauseRollout(ctx context.Context, id muster.AppID) (*muster.App, int64, error) {
	return r.changeApp(ctx, id, func(a *muster.App) (string, error) {
		switch {
		case !a.RollsOut():
			return "", muster.Errorf(muster.Conflict,
				"no release of %s is being rolled out, so there is nothing to pause", a.Name)
		case a.Paused:
			return "", nil
		}
		a.Paused = true
		return fmt.Sprintf("pausing the rollout of release %d", a.TargetRelease), nil
	})
}

// ResumeRollout continues a paused rollout.
func (r *Registry) ResumeRollout(ctx context.Context, id muster.AppID) (*muster.App, int64, error) {
	return r.changeApp(ctx, id, func(a *muster.App) (string, error) {
		if !a.Paused {
			return "", nil
		}
		a.Paused = false
		return fmt.Sprintf("resuming the rollout of release %d", a.TargetRelease), nil
	})
}

// changeApp runs a mutation of one app. change modifies a copy and returns the reason; "": nothing has changed.
func (r *Registry) changeApp(
	ctx context.Context, id muster.AppID, change func(*muster.App) (reason string, err error),
) (*muster.App, int64, error) {
	if err := wholeCluster(ctx); err != nil {
		return nil, 0, err
	}
	var out *muster.App
	revision, err := r.mutate(ctx, func(v View, w *Writes) (err error) {
		if out, err = changeableApp(v, id); err != nil {
			return err
		}
		next := out.Clone()
		reason, err := change(next)
		if reason != "" && err == nil {
			r.order(w, next, reason)
			out = next
		}
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// changeableApp returns an app that is not being removed.
func changeableApp(v View, id muster.AppID) (*muster.App, error) {
	switch a := findApp(v, id); {
	case a == nil:
		return nil, muster.Errorf(muster.NotFound,
			"there is no app %.120q: see the list of apps", muster.Redacted(string(id)))
	case a.Desired == muster.WantTerminated:
		return nil, beingRemoved(a)
	default:
		return a, nil
	}
}

// order writes an app that a user has changed. Its status shows that there is work until reconcileApps has examined it.
func (r *Registry) order(w *Writes, a *muster.App, reason string) {
	a.Status, a.StatusReason, a.ProgressAt = muster.AppDeploying, reason, state.Stamp(r.opts.Now())
	switch a.Desired {
	case muster.WantTerminated:
		a.Status = muster.AppRemoving
	case muster.WantStopped:
		a.Status = muster.AppStopping
		w.Then(func(v View, w *Writes) error { // at once, so that a deployment that follows cannot undo the stop
			for s := range v.ReplicasOf(a.ID) {
				r.removeService(v, w, s, "its app is being stopped")
			}
			return nil
		})
	}
	w.App(a, reason)
}

func beingRemoved(a *muster.App) error {
	return muster.Errorf(muster.Conflict, "app %s is being removed: deploy it again when it is gone", a.Name)
}

func noRelease(a *muster.App) error {
	return muster.Errorf(muster.Conflict, "no release of %s has ever run: see its history, and deploy again", a.Name)
}
