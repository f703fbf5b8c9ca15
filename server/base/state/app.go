package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

const (
	tableApp     table[model.App]     = "app"
	tableRelease table[model.Release] = "release"

	byApp = "app"
)

func apps() kind[model.AppID, model.App] {
	return kind[model.AppID, model.App]{
		table: tableApp, log: model.KindApp,
		key:      func(a *model.App) model.AppID { return a.ID },
		encode:   sequenced[model.AppID],
		revision: func(a *model.App) *int64 { return &a.Revision },

		loaded: func(s *model.State) []*model.App { return s.Apps },
		saved:  func(b *model.Batch) (*[]*model.App, *[]model.AppID) { return &b.Apps, &b.DeletedApps },
		logged: func(c *model.Change) **model.App { return &c.App },

		indexes:  appIndexes,
		sequence: model.AppSequence,
		status:   func(a *model.App) (string, string) { return string(a.Status), a.StatusReason },
		facets:   func(a *model.App) *model.Facets { return &model.Facets{Severity: AppRecordVerdict(a).Severity} },
		changed: func(b *Batch, c change[model.App]) {
			b.countAddress(c.before, c.after)
			b.appChanged(c)
		},
	}
}

func appPath(a *model.App) string { return model.AppPath(a.Project, a.Name) }

func releases() kind[string, model.Release] {
	return kind[string, model.Release]{
		table: tableRelease, log: model.KindRelease,
		key:      func(r *model.Release) string { return r.ID },
		revision: func(r *model.Release) *int64 { return &r.Revision },

		loaded: func(s *model.State) []*model.Release { return s.Releases },
		saved:  func(b *model.Batch) (*[]*model.Release, *[]string) { return &b.Releases, &b.DeletedReleases },
		logged: func(c *model.Change) **model.Release { return &c.Release },

		indexes: func() []*tableIndex {
			return []*tableIndex{
				index(byApp, func(r *model.Release) model.AppID { return r.AppID }, text),
				listIndex(byFeedName, releaseFeedNames),
			}
		},
		status: func(r *model.Release) (string, string) { return string(r.Status), r.StatusReason },
		uses:   releaseUses,
	}
}

// App writes an app. The caller passes a copy and does not change it afterwards.
func (w *Writes) App(a *model.App, reason string) { w.add(apps().write(a, reason)) }

// ForgetApp deletes an app.
func (w *Writes) ForgetApp(a *model.App, reason string) { w.add(apps().remove(a, reason)) }

// Release writes a release. The caller passes a copy and does not change it afterwards.
func (w *Writes) Release(r *model.Release, reason string) { w.add(releases().write(r, reason)) }

// ForgetRelease deletes a release.
func (w *Writes) ForgetRelease(r *model.Release, reason string) { w.add(releases().remove(r, reason)) }

// App returns the app, or nil. Apps span nodes, so a scope that is limited to some nodes has none.
func (v View) App(id model.AppID) *model.App {
	if a := tableApp.get(v, byID, id); a != nil && v.Scope.SeesProject(a.Project) {
		return a
	}
	return nil
}

// AppAt returns the app with a path, as model.AppPath returns it, or nil.
func (v View) AppAt(path string) *model.App {
	for a := range named(v, tableApp, path, appPath) {
		return v.App(a.ID)
	}
	return nil
}

// Apps walks the apps in order of their number.
func (v View) Apps() iter.Seq[*model.App] {
	return Where(tableApp.all(v, byID), func(a *model.App) bool { return v.Scope.SeesProject(a.Project) })
}

// AppsFrom walks the apps from an id on. An empty id means all apps.
func (v View) AppsFrom(id model.AppID) iter.Seq[*model.App] {
	return Where(tableApp.from(v, byID, id), func(a *model.App) bool { return v.Scope.SeesProject(a.Project) })
}

// WalkApps walks the apps that keep selects.
func (v View) WalkApps(keep func(*model.App) bool) Walk {
	return apps().walk(v, byID, func(a *model.App) bool { return v.Scope.SeesProject(a.Project) && keep(a) })
}

// Release returns a release of an app, or nil.
func (v View) Release(app model.AppID, number int) *model.Release {
	return v.ReleaseByID(model.ReleaseID(app, number))
}

// ReleaseByID returns the release, or nil.
func (v View) ReleaseByID(id string) *model.Release { return tableRelease.get(v, byID, id) }

// Releases returns the releases of an app, newest first.
func (v View) Releases(app model.AppID) []*model.Release {
	return slices.SortedFunc(tableRelease.all(v, byApp, app),
		func(a, b *model.Release) int { return cmp.Compare(b.Number, a.Number) })
}

// ReplicasOf walks the services of an app in order of their number, including removed ones.
func (v View) ReplicasOf(app model.AppID) iter.Seq[*model.Service] {
	return tableService.all(v, byApp, app)
}

func appOf(s *model.Service) model.AppID {
	if s.Replica == nil {
		return ""
	}
	return s.Replica.AppID
}

// GetsRequests reports whether a replica is admitted to the ports and hosts of its app.
func GetsRequests(r *model.Replica) bool { return r.Serving || r.Open }

// AllReleases walks all releases, including those of removed apps that a version of their project retains.
func (v View) AllReleases() iter.Seq[*model.Release] {
	return Where(tableRelease.all(v, byID), func(*model.Release) bool { return v.Scope.All() })
}
