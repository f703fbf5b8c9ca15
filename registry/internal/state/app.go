package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster"
)

const (
	tableApp     table[muster.App]     = "app"
	tableRelease table[muster.Release] = "release"

	byApp = "app"
)

func apps() kind[muster.AppID, muster.App] {
	return kind[muster.AppID, muster.App]{
		table: tableApp, log: muster.KindApp,
		key:      func(a *muster.App) muster.AppID { return a.ID },
		encode:   sequenced[muster.AppID],
		revision: func(a *muster.App) *int64 { return &a.Revision },

		loaded: func(s *muster.State) []*muster.App { return s.Apps },
		saved:  func(b *muster.Batch) (*[]*muster.App, *[]muster.AppID) { return &b.Apps, &b.DeletedApps },
		logged: func(c *muster.Change) **muster.App { return &c.App },

		indexes:  func() []*memdb.IndexSchema { return []*memdb.IndexSchema{index(byName, appPath, text)} },
		sequence: muster.AppSequence,
		status:   func(a *muster.App) (string, string) { return string(a.Status), a.StatusReason },
	}
}

func appPath(a *muster.App) string { return muster.AppPath(a.Project, a.Name) }

func releases() kind[string, muster.Release] {
	return kind[string, muster.Release]{
		table: tableRelease, log: muster.KindRelease,
		key:      func(r *muster.Release) string { return r.ID },
		encode:   text[string],
		revision: func(r *muster.Release) *int64 { return &r.Revision },

		loaded: func(s *muster.State) []*muster.Release { return s.Releases },
		saved:  func(b *muster.Batch) (*[]*muster.Release, *[]string) { return &b.Releases, &b.DeletedReleases },
		logged: func(c *muster.Change) **muster.Release { return &c.Release },

		indexes: func() []*memdb.IndexSchema {
			return []*memdb.IndexSchema{index(byApp, func(r *muster.Release) muster.AppID { return r.AppID }, text)}
		},
		status: func(r *muster.Release) (string, string) { return string(r.Status), r.StatusReason },
	}
}

// App writes an app. The caller passes a copy and does not change it afterwards.
func (w *Writes) App(a *muster.App, reason string) { w.add(apps().write(a, reason)) }

// ForgetApp deletes an app.
func (w *Writes) ForgetApp(a *muster.App, reason string) { w.add(apps().remove(a, reason)) }

// Release writes a release. The caller passes a copy and does not change it afterwards.
func (w *Writes) Release(r *muster.Release, reason string) { w.add(releases().write(r, reason)) }

// ForgetRelease deletes a release.
func (w *Writes) ForgetRelease(r *muster.Release, reason string) { w.add(releases().remove(r, reason)) }

// App returns the app, or nil. Apps span nodes, so a scope that is limited to some nodes has none.
func (v View) App(id muster.AppID) *muster.App {
	if !v.Scope.All() {
		return nil
	}
	return tableApp.get(v, byID, id)
}

// AppAt returns the app with a path, as muster.AppPath returns it, or nil.
func (v View) AppAt(path string) *muster.App {
	for a := range named(v, tableApp, path, appPath) {
		return v.App(a.ID)
	}
	return nil
}

// Apps walks the apps in order of their number.
func (v View) Apps() iter.Seq[*muster.App] {
	return Where(tableApp.all(v, byID), func(*muster.App) bool { return v.Scope.All() })
}

// WalkApps walks the apps that keep selects.
func (v View) WalkApps(keep func(*muster.App) bool) Walk {
	return apps().walk(v, byID, func(a *muster.App) bool { return v.Scope.All() && keep(a) })
}

// Release returns a release of an app, or nil.
func (v View) Release(app muster.AppID, number int) *muster.Release {
	return v.ReleaseByID(muster.ReleaseID(app, number))
}

// ReleaseByID returns the release, or nil.
func (v View) ReleaseByID(id string) *muster.Release { return tableRelease.get(v, byID, id) }

// Releases returns the releases of an app, newest first.
func (v View) Releases(app muster.AppID) []*muster.Release {
	return slices.SortedFunc(tableRelease.all(v, byApp, app),
		func(a, b *muster.Release) int { return cmp.Compare(b.Number, a.Number) })
}

// ReplicasOf walks the services of an app in order of their number, including removed ones.
func (v View) ReplicasOf(app muster.AppID) iter.Seq[*muster.Service] {
	return tableService.all(v, byApp, app)
}

func appOf(s *muster.Service) muster.AppID {
	if s.Replica == nil {
		return ""
	}
	return s.Replica.AppID
}
