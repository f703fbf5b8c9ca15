package appstate

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	appRows     state.Rows[model.App]     = "app"
	releaseRows state.Rows[model.Release] = "release"

	byApp        = "app"
	byUnconfined = "unconfined"
)

func apps() state.Table[model.AppID, model.App] {
	return state.Table[model.AppID, model.App]{
		Name: appRows, Log: model.KindApp,
		Key:      func(a *model.App) model.AppID { return a.ID },
		Revision: func(a *model.App) *int64 { return &a.Revision },

		Loaded: func(s *model.State) []*model.App { return s.Apps },
		Saved:  func(b *model.Batch) (*[]*model.App, *[]model.AppID) { return &b.Apps, &b.DeletedApps },
		Logged: func(c *model.Change) **model.App { return &c.App },

		Sequence:   model.AppSequence,
		Indexes:    map[string]func(*model.App) string{byUnconfined: unconfinedKey},
		Status:     func(a *model.App) (string, string) { return string(a.Status), a.StatusReason },
		Facets:     func(a *model.App) *model.Facets { return &model.Facets{Severity: AppRecordVerdict(a).Severity} },
		Owner:      AppAsOwner,
		Dependents: usesOfReleases,
		IsSeen:     func(s state.Scope, _ View, a *model.App) bool { return s.SeesProject(a.Project) },
		IsJudged:   true,
	}
}

func unconfinedKey(a *model.App) string {
	if a.DefaultsVersion < model.ConfinedDefaults {
		return byUnconfined
	}
	return ""
}

// AppsBeforeConfinement walks the apps that are older than model.ConfinedDefaults. It ignores the scope.
func AppsBeforeConfinement(v View) iter.Seq[*model.App] {
	return appRows.With(v, byUnconfined, byUnconfined)
}

// IsOneShot reports whether an app is meant to exit.
func IsOneShot(a *model.App) bool { return a.Member != nil && (a.Member.OneShot || a.HasCompleted()) }

// AppAsOwner returns what the core knows of an app.
func AppAsOwner(v View, a *model.App) *state.Owner {
	o := &state.Owner{
		ID: a.ID, Kind: model.KindApp, Project: a.Project, Name: a.Name, Path: AppPath(a), Address: a.Address,
		Refills:            a.TargetRelease > 0 && !a.HasCompleted(),
		IsStuck:            a.ReasonCode().LacksRoom() || a.ReasonCode().AwaitsRecovery(),
		ChangesWithProject: a.Member != nil,
		FallbackRelease:    fallbackRelease(a),
		ChangeCommand:      "muster deploy or muster up",
		IsOneShot:          IsOneShot(a),
		Alerts:             a.AlertSettings,
		CreatedAt:          a.CreatedAt,
	}
	if a.Desired == model.WantRunning {
		o.Size = a.Replicas
	}
	if current := Release(v, a.ID, a.CurrentRelease); current != nil {
		o.Ports = current.Spec.Ports()
	}
	if target := Release(v, a.ID, cmp.Or(a.TargetRelease, a.LatestRelease)); target != nil {
		o.Labels = target.Spec.Labels
	}
	return o
}

// AppPath returns the name by which commands refer to an app.
func AppPath(a *model.App) string { return model.AppPath(a.Project, a.Name) }

func releases() state.Table[string, model.Release] {
	return state.Table[string, model.Release]{
		Name: releaseRows, Log: model.KindRelease,
		Key:      func(r *model.Release) string { return r.ID },
		Revision: func(r *model.Release) *int64 { return &r.Revision },

		Loaded: func(s *model.State) []*model.Release { return s.Releases },
		Saved:  func(b *model.Batch) (*[]*model.Release, *[]string) { return &b.Releases, &b.DeletedReleases },
		Logged: func(c *model.Change) **model.Release { return &c.Release },

		Indexes: map[string]func(*model.Release) string{
			byApp: func(r *model.Release) string { return string(r.AppID) },
		},
		Status:   func(r *model.Release) (string, string) { return string(r.Status), r.StatusReason },
		Uses:     releaseUses,
		IsJudged: true,
		IsSeen: func(s state.Scope, v View, r *model.Release) bool {
			a := appRows.Get(v, r.AppID)
			return a != nil && s.SeesProject(a.Project)
		},
	}
}

// WriteApp writes an app. The caller passes a copy and does not change it afterwards.
func WriteApp(w *Writes, a *model.App, reason string) { apps().Put(w, a, reason) }

// ForgetApp deletes an app.
func ForgetApp(w *Writes, a *model.App, reason string) { apps().Delete(w, a, reason) }

// WriteRelease writes a release. The caller passes a copy and does not change it afterwards.
func WriteRelease(w *Writes, r *model.Release, reason string) { releases().Put(w, r, reason) }

// ForgetRelease deletes a release.
func ForgetRelease(w *Writes, r *model.Release, reason string) { releases().Delete(w, r, reason) }

// App returns the app, or nil. Apps span nodes, so a scope that is limited to some nodes has none.
func App(v View, id model.AppID) *model.App {
	if isOfNoApp(id) {
		return nil
	}
	if a := appRows.Get(v, id); a != nil && v.Scope.SeesProject(a.Project) {
		return a
	}
	return nil
}

// isOfNoApp reports whether the owner of a domain is the console or an instance, so that no table has to be read.
func isOfNoApp(owner model.OwnerID) bool { return owner == "" || naming.IsInstanceID(string(owner)) }

// AppAt returns the app with a path, as model.AppPath returns it, or nil.
func AppAt(v View, path string) *model.App {
	if o := v.OwnerAt(path); o != nil {
		return App(v, o.ID)
	}
	return nil
}

// AppsIn walks the apps of a project, whose name ignores case, in order of their number.
func AppsIn(v View, project string) iter.Seq[*model.App] {
	return func(yield func(*model.App) bool) {
		for o := range state.OwnersIn(v, project) {
			if a := appRows.Get(v, o.ID); a != nil && !yield(a) {
				return
			}
		}
	}
}

// Apps walks the apps in order of their number.
func Apps(v View) iter.Seq[*model.App] {
	return state.Where(appRows.All(v), func(a *model.App) bool { return v.Scope.SeesProject(a.Project) })
}

// AppsFrom walks the apps from an id on. An empty id means all apps.
func AppsFrom(v View, id model.AppID) iter.Seq[*model.App] {
	return state.Where(appRows.From(v, id), func(a *model.App) bool { return v.Scope.SeesProject(a.Project) })
}

// Release returns a release of an app, or nil.
func Release(v View, app model.AppID, number int) *model.Release {
	return ReleaseByID(v, model.ReleaseID(app, number))
}

// ReleaseByID returns the release, or nil.
func ReleaseByID(v View, id string) *model.Release { return releaseRows.Get(v, id) }

// Releases returns the releases of an app, newest first.
func Releases(v View, app model.AppID) []*model.Release {
	if isOfNoApp(app) {
		return nil
	}
	return slices.SortedFunc(releaseRows.With(v, byApp, string(app)),
		func(a, b *model.Release) int { return cmp.Compare(b.Number, a.Number) })
}

// AllReleases walks all releases, including those of removed apps that a version of their project retains.
func AllReleases(v View) iter.Seq[*model.Release] {
	return state.Where(releaseRows.All(v), func(*model.Release) bool { return v.Scope.All() })
}

// FindApp returns the app with an id or path, or nil.
func FindApp(v View, id model.AppID) *model.App {
	if a := App(v, id); a != nil {
		return a
	}
	return AppAt(v, strings.TrimPrefix(string(id), model.DefaultProject+"/"))
}
