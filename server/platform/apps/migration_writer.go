package apps

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/apps/rollout"
)

// StopsFor reports whether a writer has to stop before a migration that it waits for. The modes are those of the two
// apps. If neither has one, the writer stops when its running release may write to a volume or host path that the
// migration mounts, because the migration could otherwise lose what the writer adds meanwhile.
func StopsFor(v View, writer, migration *model.App, modes ...model.MigrationMode) bool {
	if mode := cmp.Or(modes...); mode != "" {
		return mode == model.MigrationsStop
	}
	running := v.Release(writer.ID, cmp.Or(writer.CurrentRelease, writer.TargetRelease))
	next := v.Release(migration.ID, migration.TargetRelease)
	if running == nil || next == nil {
		return false
	}
	return slices.ContainsFunc(running.Spec.Volumes, func(written model.VolumeMount) bool {
		isSame := func(m model.VolumeMount) bool { return m.Name == written.Name && m.HostPath == written.HostPath }
		return !written.ReadOnly && written.Tmpfs == "" && slices.ContainsFunc(next.Spec.Volumes, isSame)
	})
}

// awaitsCompletion reports whether an app waits for a one-shot to complete, directly or through other one-shots.
func awaitsCompletion(v View, a, oneShot *model.App) bool {
	awaited := []*model.App{a}
	for k := 0; k < len(awaited); k++ {
		for _, d := range base.ValueOrZero(awaited[k].Member).DependsOn {
			other := v.AppAt(model.AppPath(a.Project, d.App))
			if d.Condition == model.DependencyCompleted && other != nil && !containsApp(awaited, other) {
				awaited = append(awaited, other)
			}
		}
	}
	return containsApp(awaited[1:], oneShot)
}

// isUnmarkedWriter reports whether an app has to stop for a one-shot although no update has set its Member.Stops. So it
// is with an app that the update leaves unchanged or prunes, and with a migration that somebody runs by hand.
func isUnmarkedWriter(v View, a, oneShot *model.App) bool {
	mayWrite := len(activeReplicas(v, a)) > 0 || len(jobsOf(v, a)) > 0
	runs := a.Desired == model.WantRunning && !a.Member.OneShot && mayWrite
	return runs && !a.Member.Stops && awaitsCompletion(v, a, oneShot) &&
		StopsFor(v, a, oneShot, a.Member.Migrations, oneShot.Member.Migrations)
}

func jobsOf(v View, a *model.App) []*state.Job {
	return slices.DeleteFunc(state.JobsIn(v, a.Project), func(j *state.Job) bool { return j.AppID != a.ID })
}

// findRunningJob returns a job of some apps that has a run in progress, or nil. A run has the volumes of its app.
func findRunningJob(v View, writers ...*model.App) *state.Job {
	isRunning := func(run *state.Run) bool { return run.Status == model.RunRunning }
	for _, a := range writers {
		for _, j := range jobsOf(v, a) {
			if slices.ContainsFunc(v.RunsOf(j), isRunning) {
				return j
			}
		}
	}
	return nil
}

// awaitJob lets an app go on serving while its migration waits for the run of a job, which may take long.
func (o *observedApp) awaitJob(j *state.Job) {
	o.member.awaits = fmt.Sprintf("its migration waits until the job %s has finished; to end the job, run "+
		"muster job cancel %s", j.Name, j.Path())
	o.state.Paused, o.state.Overdue = true, false
}

// isDueOneShot reports whether an app is a one-shot that has yet to complete its target.
func isDueOneShot(a *model.App) bool {
	return a.Member.OneShot && a.Desired == model.WantRunning && a.RollsOut() && !a.HasCompleted()
}

// stopForBeforeDeploy ends the replicas of a single app before its beforeDeploy gets their files. An app with a surge
// has declared that two of its processes may run together.
func (o *observedApp) stopForBeforeDeploy(v View) {
	a := o.app
	isDue := a.Desired == model.WantRunning && a.RollsOut() && !o.state.Prepared
	isPostponed := !o.hasBegun() && (a.Paused || o.member.heldForData || claims.MigrationHolder(v, a) != nil)
	if !isDue || isPostponed || a.Rollout.Surge > 0 || !StopsFor(v, a, a) {
		return
	}
	if j := findRunningJob(v, a); j != nil && !o.hasBegun() {
		o.awaitJob(j)
		return
	}
	o.endReplicas()
}

// stopForMigrations ends the replicas of an app with Member.Stops, and starts none until its migrations have ended. The
// app still serves while its project is backed up or waits for a silent node, which may take long.
func (o *observedApp) stopForMigrations(v View) {
	a := o.app
	if !a.Member.Stops || a.Desired != model.WantRunning {
		return
	}
	members := projects.MembersOf(v, a.Project)
	isAwaited := func(m Migration) bool { return m.IsOneShot() && dependsOn(v, a, m.App) }
	isMigrating := slices.ContainsFunc(migrationsAmong(v, members...), isAwaited)
	targetWaits := a.RollsOut() && (a.Member.Waits || !o.state.Prepared)
	keepsStopped := func(other *model.App) bool {
		// A pruned app would only meet the new schema. It returns if the update fails.
		return isDueOneShot(other) && awaitsCompletion(v, a, other) || a.IsPruned() && other.RollsOut()
	}
	o.member.stopped = isMigrating || targetWaits || slices.ContainsFunc(members, keepsStopped)
	if !o.member.stopped {
		return
	}
	followsBackup := !isMigrating && claims.MigrationHolder(v, a) != nil
	isPostponed := a.Paused || followsBackup || isHeldWithItsMigrations(v, a) ||
		claims.IsHeld(v, claims.UseRelease, claims.Project(a.Project))
	hasBegun := isMigrating || a.RollsOut() && o.hasBegun()
	if isPostponed && !hasBegun {
		return
	}
	stopping := slices.DeleteFunc(members, func(other *model.App) bool { return !other.Member.Stops })
	if j := findRunningJob(v, stopping...); j != nil && !hasBegun {
		o.awaitJob(j)
		return
	}
	serves := slices.ContainsFunc(o.state.Have, func(r rollout.Replica) bool { return r.Number > 0 && !r.Ending })
	if n := findSilentWriter(v, a.Project); n != nil && serves && !isMigrating {
		o.member.awaits = fmt.Sprintf("its migration waits, because a replica may still run on the silent node %s; "+
			"if that is off, run muster node remove %[1]s", n.ID)
		o.state.Paused, o.state.Overdue = true, false
		return
	}
	if (isMigrating || !targetWaits) && o.member.awaits == "" {
		o.member.awaits = "it waits for a migration to finish"
	}
	o.endReplicas()
}

// endReplicas ends the numbered replicas of an app, and starts none.
func (o *observedApp) endReplicas() {
	o.state.Baseline = 0 // a beforeDeploy then waits for the end of the replicas
	for k := range o.state.Have {
		r := &o.state.Have[k]
		r.Dead = r.Dead || r.Number > 0
	}
	for number := 1; number <= o.app.Replicas; number++ {
		o.state.NoRoom[number] = true
	}
}

// isHeldWithItsMigrations reports whether an app has to go on serving for the order of its update, and no migration
// waits for it to stop.
func isHeldWithItsMigrations(v View, a *model.App) bool {
	return isHeld(v, a) && !slices.ContainsFunc(projects.MembersOf(v, a.Project), func(other *model.App) bool {
		return other.Member.OneShot && other.RollsOut() && dependsOn(v, a, other) && !isHeld(v, other)
	})
}

// findStoppingWriter returns an app that has to stop before this one-shot starts, or nil.
func (o *observedApp) findStoppingWriter(v View) *model.App {
	a := o.app
	if !isDueOneShot(a) || o.hasBegun() || o.member.heldForData || o.member.failure != "" {
		return nil
	}
	isNext := o.member.awaits == "" && !a.Paused
	for _, other := range projects.MembersOf(v, a.Project) {
		isStopping := other.Member.Stops && dependsOn(v, other, a) &&
			(len(nodesOfWriters(v, other)) > 0 || findRunningJob(v, other) != nil)
		if isStopping || isNext && isUnmarkedWriter(v, other, a) {
			return other
		}
	}
	return nil
}

// findSilentWriter returns a node that cannot confirm the end of a replica which stops for a migration, or nil.
func findSilentWriter(v View, project string) *model.Node {
	for _, a := range projects.MembersOf(v, project) {
		if !a.Member.Stops {
			continue
		}
		for _, n := range nodesOfWriters(v, a) {
			if n.Status == model.Unhealthy {
				return n
			}
		}
	}
	return nil
}

// nodesOfWriters returns the node of each replica that has yet to end. A silent node counts until it is pruned.
func nodesOfWriters(v View, a *model.App) (nodes []*model.Node) {
	for s := range v.ReplicasOf(a.ID) {
		i := v.AnyInstance(s.InstanceID)
		if s.Gone() || i == nil || hasStopped(i) {
			continue
		}
		if n := v.NodeByUID(i.NodeUID); n != nil && n.Live() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
