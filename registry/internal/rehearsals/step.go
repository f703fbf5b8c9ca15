package rehearsals

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/access"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/versions"
)

// pollEvery is the time between two looks at the state while a step waits.
const pollEvery = 200 * time.Millisecond

// verdict is the result of a rehearsal. As an error, it ends the steps.
type verdict struct {
	result model.RehearsalResult
	reason string
}

func (v *verdict) Error() string { return v.reason }

func inconclusive(format string, args ...any) *verdict {
	return &verdict{model.RehearsalInconclusive, fmt.Sprintf(format, args...)}
}

var errDecided = errors.New("the rehearsal has another result")

// isRefusal reports whether a repetition would fail too.
func isRefusal(err error) bool {
	known, ok := errors.AsType[*model.Error](err)
	return ok && known.Code != model.Unavailable && known.Code != model.Internal
}

// trial takes a rehearsal from its stored step to a result.
type trial struct {
	*Area
	*state.Rehearsal           // editable
	output           model.Map // of the commands, by app
}

// continueRehearsal returns nil when the rehearsal has ended. After an error, it has to be called again.
func (r *Area) continueRehearsal(ctx context.Context, id string) error {
	ctx = model.WithPrincipal(ctx, model.Principal{Name: core.SystemActor.Name, Role: model.Admin})
	if o := find(r.core.View(), id); o != nil && o.Result == model.RehearsalPending {
		t := &trial{Area: r, Rehearsal: editable(o), output: model.Map{}}
		if err := t.reachResult(ctx); err != nil && !errors.Is(err, errDecided) {
			return err
		}
	}
	return r.finishRehearsal(ctx, id)
}

func (t *trial) reachResult(ctx context.Context) error {
	watched, interrupt := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		interrupt(t.await(watched, func(v View) (bool, error) { return false, t.checkUndisturbed(v, t.ID) }))
	})
	err := t.runSteps(watched)
	err = cmp.Or(context.Cause(watched), t.checkUndisturbed(t.core.View(), t.ID), err)
	interrupt(nil)
	watching.Wait()
	found, decided := errors.AsType[*verdict](err)
	if isRefusal(err) {
		found = inconclusive("%v", err)
	} else if !decided {
		return err
	}
	log := t.collectLog(ctx)
	t.setResult(t.Rehearsal, found)
	return t.save(ctx, log)
}

// checkUndisturbed returns why the steps of a rehearsal can no longer tell anything, or nil.
func (r *Area) checkUndisturbed(v View, id string) error {
	o := find(v, id)
	switch {
	case o.Result != model.RehearsalPending:
		return errDecided
	case r.now().After(o.Work.Deadline):
		return inconclusive("there was no result within %s, in the step: %s",
			o.Work.Deadline.Sub(o.CreatedAt), o.StatusReason)
	case o.Status != model.RehearsalCopying && core.ValueOrZero(ownCopy(v, o)).Status != model.CopyStarted:
		return inconclusive("its copy %s was removed", o.Copy)
	}
	for _, n := range nodesOf(v, o) {
		if n.Status != model.Healthy {
			return inconclusive("node %s is %s", n.ID, n.Status)
		}
	}
	return checkOriginal(v, o)
}

func checkOriginal(v View, o *state.Rehearsal) error {
	if identifyReleases(v, o.Project) != o.Work.Original {
		return model.Errorf(model.Conflict, "%s was deployed, rolled back or stopped during the rehearsal", o.Project)
	}
	return nil
}

func ownCopy(v View, o *state.Rehearsal) *model.ProjectCopy {
	if c := state.CopyNamed(v, o.Copy); c != nil && c.Owner == o.ID {
		return c
	}
	return nil
}

// nodesOf returns the nodes that work for a rehearsal, some of them repeatedly.
func nodesOf(v View, o *state.Rehearsal) (all []*model.Node) {
	jobs := slices.Clone(o.Work.Jobs)
	for _, volume := range core.ValueOrZero(ownCopy(v, o)).Volumes {
		jobs = append(jobs, volume.Job)
	}
	for _, id := range jobs {
		if j := v.VolumeJob(id); j != nil && !j.Ended() {
			all = append(all, v.NodeByUID(j.NodeUID))
		}
	}
	for _, a := range projects.MembersOf(v, o.Copy) {
		for s := range v.ReplicasOf(a.ID) {
			all = append(all, v.NodeByUID(state.NodeOf(v.AnyInstance(s.InstanceID))))
		}
	}
	return slices.DeleteFunc(all, func(n *model.Node) bool { return n == nil })
}

// await returns when a condition holds or fails, or ctx ends.
func (r *Area) await(ctx context.Context, holds func(View) (bool, error)) error {
	for {
		if done, err := holds(r.core.View()); done || err != nil {
			return err
		}
		if !delay.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
}

// save stores the rehearsal, unless it was cancelled.
func (t *trial) save(ctx context.Context, log string) error {
	o := editable(t.Rehearsal)
	return t.core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		if core.ValueOrZero(find(v, o.ID)).Result != model.RehearsalPending {
			return errDecided
		}
		return put(v, w, o, log)
	})
}

// enterStep stores a status with its reason.
func (t *trial) enterStep(ctx context.Context, status model.RehearsalStatus, reason string) error {
	if status != t.Status {
		t.Work.StepAt = t.now()
	} else if reason == t.StatusReason {
		return nil
	}
	t.Status = status
	t.StatusReason = reason
	return t.save(ctx, "")
}

// asRequester returns a context with the present rights of the key that has asked for a rehearsal.
func (r *Area) asRequester(ctx context.Context, o *state.Rehearsal) (context.Context, error) {
	p, err := access.PrincipalFor(r.core.View(), o.Work.By, r.now())
	p.Action = "rehearseProject"
	p.Target = o.Project
	return model.WithPrincipal(ctx, p), err
}

func loadUpdate(v View, o *state.Rehearsal) (versions.Held, error) {
	held, found := core.LoadSecret(v, o.Work.Update)
	if !found {
		return nil, model.Errorf(model.Conflict, "the update was lost with the encryption key")
	}
	return held, nil
}

// runSteps returns a *verdict, or the error that has ended a step.
func (t *trial) runSteps(ctx context.Context) error {
	steps := map[model.RehearsalStatus]func(context.Context) error{
		model.RehearsalCopying: t.makeCopy,
		model.RehearsalControl: t.runControl,
		model.RehearsalTrying:  t.tryUpdate,
	}
	for {
		requested, err := t.asRequester(ctx, t.Rehearsal)
		if err != nil {
			return err
		}
		if err := steps[t.Status](requested); err != nil {
			return err
		}
	}
}

func (t *trial) makeCopy(ctx context.Context) error {
	if ownCopy(t.core.View(), t.Rehearsal) == nil {
		if err := t.orderCopy(ctx); err != nil {
			return err
		}
	}
	if err := t.enterStep(ctx, t.Status, "restoring the backup into "+t.Copy); err != nil {
		return err
	}
	var made model.ProjectCopy
	err := t.await(ctx, func(v View) (bool, error) {
		made = core.ValueOrZero(ownCopy(v, t.Rehearsal))
		return made.Status != model.CopyRestoring, nil
	})
	if err != nil {
		return err
	}
	if made.Status != model.CopyStarted {
		return inconclusive("the copy could not be made: %s", cmp.Or(made.StatusReason, "it was removed"))
	}
	t.DataAt = made.DataAt
	t.CopyTime = t.now().Sub(t.CreatedAt)
	return t.enterStep(ctx, model.RehearsalControl, fmt.Sprintf("starting version %d in the copy", made.Version))
}

func (t *trial) orderCopy(ctx context.Context) error {
	order := t.copyOrder(t.core.View(), t.Rehearsal)
	order.Backups = map[string]string{}
	for _, id := range t.Work.Jobs {
		var j *model.VolumeJob
		err := t.await(ctx, func(v View) (bool, error) {
			j = v.VolumeJob(id)
			return j == nil || j.Ended(), nil
		})
		if err != nil {
			return err
		}
		if j == nil || j.Status != model.JobSucceeded {
			return inconclusive("the backup has failed: %s", cmp.Or(core.ValueOrZero(j).StatusReason, id+" is gone"))
		}
		for _, volume := range j.Volumes {
			order.Backups[volume.Name] = volume.Backup
		}
	}
	_, err := versions.OrderCopy(ctx, t.uses.Versions, order)
	return err
}

func (t *trial) runControl(ctx context.Context) error {
	err := t.checkCopy(ctx, t.Work.Before, &t.ControlTime)
	if found, ok := errors.AsType[*verdict](err); ok {
		return inconclusive("the old version does not work in the copy, which cannot reach the outside: %s",
			found.reason)
	} else if err != nil {
		return err
	}
	t.Work.Agents = map[model.NodeUID]int64{}
	for _, n := range nodesOf(t.core.View(), t.Rehearsal) {
		t.Work.Agents[n.UID] = n.Incarnation
	}
	return t.enterStep(ctx, model.RehearsalTrying, "rolling the update out in the copy")
}

func (t *trial) tryUpdate(ctx context.Context) error {
	held, err := loadUpdate(t.core.View(), t.Rehearsal)
	if err != nil {
		return err
	}
	// A second application would run a failed migration again, on what the first has left.
	once := t.core.NewRequest(model.PrincipalOf(ctx), t.Work.Update, t.ID)
	plan, err := held.ApplyToCopy(ctx, t.uses.Versions, once, t.Copy)
	if err != nil {
		return err
	}
	err = t.checkCopy(ctx, t.Work.After, &t.UpdateTime)
	v := t.core.View()
	t.MigrationTime = migrationTime(v, t.Copy, t.Work.StepAt)
	if plan.BaseVersion != 1 || appliedOf(v, t.Copy).Version != plan.Version {
		return inconclusive("another request has deployed to its copy %s", t.Copy)
	}
	if found, ok := errors.AsType[*verdict](err); ok {
		for _, n := range nodesOf(v, t.Rehearsal) {
			if before, known := t.Work.Agents[n.UID]; known && before != n.Incarnation {
				return inconclusive("node %s or its agent has restarted, which may be why %s", n.ID, found.reason)
			}
		}
	}
	if err != nil {
		return err
	}
	return &verdict{model.RehearsalPassed, "the update works in the copy"}
}

// migrationTime returns for how long at least one of the one-shots ran that were created since a time.
func migrationTime(v View, project string, since time.Time) (total time.Duration) {
	var runs []*model.Service
	for _, a := range projects.MembersOf(v, project) {
		for s := range v.ReplicasOf(a.ID) {
			oneShot := a.Member.OneShot || a.HasCompleted() || s.Replica.Number == 0
			if oneShot && !s.CreatedAt.Before(since) && s.StartedAt != nil && s.EndedAt != nil {
				runs = append(runs, s)
			}
		}
	}
	slices.SortFunc(runs, func(a, b *model.Service) int { return a.StartedAt.Compare(*b.StartedAt) })
	var counted time.Time
	for _, s := range runs {
		if s.StartedAt.After(counted) {
			counted = *s.StartedAt
		}
		if s.EndedAt.After(counted) {
			total += s.EndedAt.Sub(counted)
			counted = *s.EndedAt
		}
	}
	return total
}
