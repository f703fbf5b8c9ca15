package versions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// verb is what happens to the selected apps of a project. The hashes of stored requests depend on its text.
type verb string

const (
	stopVerb    verb = "stopProject"
	startVerb   verb = "startProject"
	restartVerb verb = "restartProject"
)

// StopApps stops apps of a project, dependents first, and keeps their instances. It returns their names while they stop.
// NOT_FOUND: the project or an app is unknown.
func (r *Area) StopApps(ctx context.Context, in model.ProjectAppsInput) ([]string, int64, error) {
	return r.changeApps(ctx, stopVerb, in, func(v View, w *Writes, a *model.App) error {
		r.uses.Apps.StopMember(v, w, a, in.Grace, r.resumeTime(in))
		return nil
	})
}

// StartApps starts the apps that are stopped or have ended, with their dependencies. CONFLICT: one has never run.
func (r *Area) StartApps(ctx context.Context, in model.ProjectAppsInput) ([]string, int64, error) {
	return r.changeApps(ctx, startVerb, in, func(v View, w *Writes, a *model.App) error {
		if in.ResumeAfter != nil {
			apps.PostponeResumption(w, a, r.resumeTime(in))
			return nil
		}
		return r.uses.Apps.StartMember(v, w, a, model.PrincipalOf(ctx).Actor().Name)
	})
}

// resumeTime returns the end that a request gives a stop, or zero.
func (r *Area) resumeTime(in model.ProjectAppsInput) time.Time {
	if in.ResumeAfter == nil {
		return time.Time{}
	}
	return state.Stamp(r.core.Opts.Now().Add(*in.ResumeAfter))
}

// resumeApps starts the apps of a project whose stop has run out. It reports whether it has to be called again.
func (r *Area) resumeApps(ctx context.Context, project string) bool {
	isDue := func(v View, a *model.App) bool {
		hasRunOut := a != nil && apps.WillResume(a) && !a.Member.ResumeAt.After(r.core.Opts.Now())
		return hasRunOut && a.TargetRelease > 0 && claims.Check(v, claims.Change, claims.Apps(a)) == nil
	}
	members := projects.MembersOf(r.core.View(), project)
	for _, a := range members {
		if !isDue(r.core.View(), a) {
			continue
		}
		r.core.CommitStep(ctx, "resume "+core.AppPath(a), func(v View, w *Writes) error {
			if a := v.App(a.ID); isDue(v, a) {
				return r.uses.Apps.StartMember(v, w, a, "")
			}
			return nil
		})
	}
	return slices.ContainsFunc(members, apps.WillResume)
}

// RestartApps stops and starts the apps, and the dependents that restart with them. CONFLICT: one could not start again.
func (r *Area) RestartApps(ctx context.Context, in model.ProjectAppsInput) ([]string, int64, error) {
	return r.changeApps(ctx, restartVerb, in, func(v View, w *Writes, a *model.App) error {
		return r.uses.Apps.RestartMember(v, w, a, in.Grace, model.PrincipalOf(ctx).Actor().Name)
	})
}

func (r *Area) changeApps(
	ctx context.Context, do verb, in model.ProjectAppsInput, change func(View, *Writes, *model.App) error,
) (names []string, revision int64, err error) {
	if err := cmp.Or(core.RequireAllNodes(ctx), projects.CheckRequest(in.Name, in.RequestID)); err != nil {
		return nil, 0, err
	}
	request := r.core.NewRequest(model.PrincipalOf(ctx), in.RequestID, []any{do, in})
	revision, err = r.core.Mutate(ctx, func(v View, w *Writes) error {
		selected, err := selectApps(v, do, in)
		if err != nil {
			return err
		}
		names = []string{}
		for _, a := range selected {
			names = append(names, a.Name)
		}
		if earlier, err := request.EarlierResult(v); earlier != "" || err != nil {
			return err
		}
		if err := apps.CheckStop(v, in.Name, selected...); err != nil && do != startVerb && !in.InterruptMigration {
			return err
		}
		for _, a := range selected {
			if err := claims.Check(v, claims.Change, claims.Apps(a)); err != nil {
				return err
			}
			w.Require(func(v View, w *Writes) error { return change(v, w, a) })
		}
		w.Require(func(v View, w *Writes) error { // at once, because the caller may wait for the project
			request.Record(w, in.Name)
			return updateStatus(v, w, projects.SettingsOf(v, in.Name))
		})
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return names, revision, nil
}

// selectApps returns the apps that a request concerns, each after its dependencies.
func selectApps(v View, do verb, in model.ProjectAppsInput) ([]*model.App, error) {
	if d := in.Grace; d != nil && (*d < 0 || *d > model.MaxStopGrace) {
		return nil, model.InvalidField("grace", "%s is not between 0s and %s", *d, model.MaxStopGrace)
	}
	if d := in.ResumeAfter; d != nil && *d <= 0 {
		return nil, model.InvalidField("resumeAfter", "%s is not positive", *d)
	}
	if applied := projects.AppliedOf(v, in.Name); applied.Version == 0 || applied.Status == model.ProjectRemoved {
		return nil, projects.NotApplied(in.Name)
	}
	if err := projects.CheckBase(v, in.Name, nil); err != nil {
		return nil, err
	}
	if err := core.CheckCount("apps", len(in.Apps), model.MaxProjectApps); err != nil {
		return nil, err
	}
	all := slices.DeleteFunc(projects.InOrder(projects.MembersOf(v, in.Name)),
		func(a *model.App) bool { return a.Desired == model.WantTerminated })
	chosen := map[string]bool{}
	for _, name := range in.Apps {
		if !slices.ContainsFunc(all, func(a *model.App) bool { return a.Name == name }) {
			return nil, model.Errorf(model.NotFound, "project %s has no app %.80q: see muster project show %[1]s",
				in.Name, model.Redacted(name))
		}
		chosen[name] = true
	}
	if !in.NoDeps {
		chooseRelated(do, all, chosen)
	}
	all = slices.DeleteFunc(all, func(a *model.App) bool { return len(in.Apps) > 0 && !chosen[a.Name] })
	if do == stopVerb {
		return all, nil
	}
	return withoutOutdatedMigrations(v, all), nil
}

// chooseRelated adds the dependencies to a start, and the dependents that ask for it to a restart.
func chooseRelated(do verb, inOrder []*model.App, chosen map[string]bool) {
	switch do {
	case startVerb:
		for _, a := range slices.Backward(inOrder) {
			for _, d := range a.Member.DependsOn {
				chosen[d.App] = chosen[d.App] || chosen[a.Name]
			}
		}
	case restartVerb:
		for _, a := range inOrder {
			for _, d := range a.Member.DependsOn {
				if d.Restart && chosen[d.App] {
					chosen[a.Name] = true
				}
			}
		}
	}
}

// narrowToRestart replaces the members by the apps to restart, with their present settings and the input's files.
func (t *target) narrowToRestart(v View) error {
	if t.Restart.Name != t.Name {
		return model.InvalidField("restart.name", "it differs from %s; name the same project", t.Name)
	}
	selected, err := selectApps(v, restartVerb, *t.Restart)
	if err != nil {
		return err
	}
	var members []*member
	for _, a := range selected {
		m := &member{restores: v.Release(a.ID, cmp.Or(a.TargetRelease, a.LatestRelease))}
		m.App = model.DeployAppInput{Name: a.Name, Project: a.Project}
		if given := t.member(a.Name); given != nil {
			m.field = given.field
			m.App.Runtime = editedFiles(m.restores.Settings.Runtime, given.App.Runtime)
		}
		members = append(members, m)
	}
	applied := projects.AppliedOf(v, t.Name)
	t.members, t.Binds, t.Notes = members, nil, nil
	t.BaseVersion = cmp.Or(t.BaseVersion, &applied.Version)
	t.Keep = nil
	for _, a := range projects.MembersOf(v, t.Name) {
		t.Keep = append(t.Keep, a.Name)
	}
	if t.Checkout != nil {
		t.Checkout.Variables = variablesAfterRestart(checkoutOf(applied).Variables, t.Checkout.Variables)
	}
	return nil
}

// editedFiles returns the files that an app mounts, with the given content.
func editedFiles(present, given model.Runtime) model.Runtime {
	return model.Runtime{
		MountFiles: replaceMatching(present.MountFiles, given.MountFiles, func(m model.FileMount) string { return m.Path }),
		Secrets:    replaceMatching(present.Secrets, given.Secrets, func(m model.SecretMount) string { return m.Path }),
		VolumeFills: replaceMatching(present.VolumeFills, given.VolumeFills,
			func(f model.VolumeFill) string { return f.Volume }),
	}
}

func replaceMatching[T any](present, given []T, key func(T) string) []T {
	present = slices.Clone(present)
	for _, item := range given {
		if k := slices.IndexFunc(present, func(old T) bool { return key(old) == key(item) }); k >= 0 {
			present[k] = item
		}
	}
	return present
}

func (c *change) restartInPlace(v View, w *Writes, m *member, out *model.PlannedApp) error {
	if out.Action == model.ActionKeep {
		out.Action = model.ActionRerun
	}
	out.Reason = "a restart was requested"
	if err := apps.CheckStop(v, c.Name, c.app(v, m)); err != nil && c.needsConsent && !c.Restart.InterruptMigration {
		return err
	}
	return c.uses.Apps.RestartMember(v, w, c.app(v, m), c.Restart.Grace, c.actor)
}
