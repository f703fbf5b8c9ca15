package stack

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

func (u *up) describeOutage(ctx context.Context) string {
	return u.project.HideSecrets(describe.Outage(ctx, u.api, u.result.Project))
}

// withUsefulUndo returns the state from which advice is made. It lacks the undo if the update cannot have changed data.
func (u *up) withUsefulUndo(state *model.AppliedProject) *model.AppliedProject {
	if u.printsAll() || u.mayHaveChangedData() {
		return state
	}
	state = new(*state)
	state.UndoVersion = 0
	return state
}

// mayHaveChangedData reports whether the plan changes an app that has data, or depends on one. In doubt it says yes.
func (u *up) mayHaveChangedData() bool {
	plan := u.result.Plan
	if !plan.Changed || u.base.Status != model.ProjectRunning { // an earlier attempt may have
		return true
	}
	reached := map[string]bool{}
	for _, a := range slices.Backward(plan.Apps) { // dependents first
		if !reached[a.Name] && plannedRelease(plan, a.Name) == 0 {
			continue
		}
		s := u.project.Service(a.Name)
		if s == nil || a.Plan == nil || u.isOneShot(a.Name) {
			return true
		}
		if writesData(s, a.Plan) {
			return true
		}
		for _, d := range s.DependsOn {
			reached[d.App] = true
		}
	}
	return false
}

// writesData reports whether a service has a writable volume that outlasts its replicas.
func writesData(s *compose.Service, plan *model.AppPlan) bool {
	return slices.ContainsFunc(plan.Volumes, func(o model.PlannedVolume) bool {
		isReadOnly := func(m model.VolumeMount) bool { return m.Path == o.Path && m.ReadOnly }
		return o.Use != model.UseTemporary && !slices.ContainsFunc(s.App.Volumes, isReadOnly)
	})
}

// isOneShot reports whether a service waits for an app to complete, as for a migration.
func (u *up) isOneShot(app string) bool {
	awaitsEnd := func(d model.Dependency) bool { return d.App == app && d.Condition == model.DependencyCompleted }
	for _, s := range u.project.Services {
		if slices.ContainsFunc(s.DependsOn, awaitsEnd) {
			return true
		}
	}
	return false
}

// printStartBackup is for muster up. The commands of compose have startup.showStartBackup.
func (u *up) printStartBackup() {
	if u.flags.AsCompose {
		return
	}
	for _, line := range describeStartBackup(u.result.Plan, u.state) {
		printLine(u.Std.Err, "%s", line)
	}
}

func (s *startup) showStartBackup() {
	if s.hasShownBackup {
		return
	}
	for _, line := range describeStartBackup(s.plan, s.applied) {
		printLine(s.Std.Err, "%s", line)
		s.hasShownBackup = true
	}
}

// describeStartBackup says what has become of the backup of a plan, unless that is an undo point. state may be nil.
func describeStartBackup(plan *model.ProjectPlan, state *model.AppliedProject) []string {
	if state == nil || state.Version != plan.Version || len(plan.BacksUp) == 0 || len(state.UndoPoints) > 0 {
		return nil
	}
	return output.DescribeStartBackup(state.StartBackup)
}
