package stack

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// stopForMigrations stands in for a server from before 0.5.0, which lacks model.MigrationsStop. It calls apply after it
// has stopped the services that an update replaces behind a new or changed one-shot.
func (u *composeUp) stopForMigrations(ctx context.Context, plan *model.ProjectPlan, apply func() error) error {
	writers := u.writersBesideMigrations(plan)
	if u.style.migrations != "" || len(writers) == 0 {
		return apply()
	}
	err := u.live.stopApps(ctx, writers, graceFlag{-1}, u.flags.consent.interruption())
	if err == nil {
		err = apply()
	}
	if err == nil {
		return nil
	}
	in := model.ProjectAppsInput{Name: u.live.name, Apps: namesOf(writers), NoDeps: true}
	if _, failed := u.api.StartProject(context.WithoutCancel(ctx), in); failed != nil {
		return fmt.Errorf("%w; services may still be stopped: run muster compose start", err)
	}
	return err
}

func (u *composeUp) writersBesideMigrations(plan *model.ProjectPlan) (writers []*liveApp) {
	changes := map[string]bool{}
	for _, a := range plan.Apps {
		getsRelease := a.Action == model.ActionUpdate && a.Plan.Release > 0
		changes[a.Name] = a.Action == model.ActionCreate || getsRelease
	}
	isMigration := func(d model.Dependency) bool { return d.Condition == model.DependencyCompleted && changes[d.App] }
	for _, in := range u.input().Apps {
		a := u.live.app(in.App.Name)
		shouldRun := a.exists() && a.Desired == model.WantRunning && a.Status != model.AppCompleted
		runs := shouldRun && len(a.replicas) > 0
		if runs && changes[in.App.Name] && slices.ContainsFunc(in.DependsOn, isMigration) {
			writers = append(writers, a)
		}
	}
	return writers
}
