package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// One commit, in switchVolumes, decides which copy of the volumes counts. Any failure before it returns to the
// originals, and none after it does. The functions in this file get a copy of the move.

func (r *Area) runMoves(ctx context.Context) error {
	return controller.Loop{Hub: r.Hub, Pass: r.advanceMoves, LongestRest: controller.RetryAfter / 4}.Run(ctx)
}

func (r *Area) advanceMoves(ctx context.Context) time.Duration {
	next := controller.FullPassEvery
	for project := range state.Moves.From(r.View(), "") {
		next = controller.RetryAfter
		r.CommitIfChanged(ctx, func(v View, w *Writes) error {
			return r.advanceMove(v, w, new(*state.Moves.Get(v, project)))
		})
	}
	r.recordTransfers(ctx)
	return next
}

func (r *Area) advanceMove(v View, w *Writes, m *state.Move) error {
	if m.CanReturn() {
		if reason := whyBroken(v, m); reason != "" {
			return r.abortMove(v, w, m, reason)
		}
	}
	switch m.Status {
	case model.MoveCopying:
		return r.beginStop(v, w, m)
	case model.MoveStopping:
		return r.stopReplicas(v, w, m)
	case model.MoveCopyingRest:
		return r.switchVolumes(v, w, m)
	case model.MoveSwitching:
		return r.awaitRenames(v, w, m)
	case model.MoveStarting:
		return r.awaitStart(v, w, m)
	case model.MoveReturning:
		return r.awaitReturn(v, w, m)
	}
	if m.EndedAt != nil && r.Opts.Now().Sub(*m.EndedAt) >= r.Opts.TerminatedTTL {
		r.apps.Stopwatches.Observe(stopwatchOf(m), func(*core.Laps) {})
		state.Moves.Delete(v, w, m.Project, "ended a while ago")
	}
	return nil
}

// setStep writes a move with a status and its time, unless it has that status and reason.
func (r *Area) setStep(w *Writes, m *state.Move, status model.ProjectMoveStatus, reason string) error {
	reason = model.Printable(reason, model.MaxReasonBytes)
	if m.Status == status && m.StatusReason == reason {
		return nil
	}
	switch now := new(state.Stamp(r.Opts.Now())); status {
	case m.Status:
	case model.MoveStopping:
		m.StoppingAt = now
	case model.MoveCopyingRest:
		m.StoppedAt = now
	case model.MoveSwitching:
		m.SwitchedAt = now
	case model.MoveSucceeded, model.MoveFailed:
		m.EndedAt = now
	}
	m.Status, m.StatusReason = status, reason
	return state.Moves.Put(w, m.Project, m, nil, reason)
}

// jobsOf returns the jobs of a move that are of one of the kinds.
func jobsOf(v View, m *state.Move, kinds ...model.VolumeJobKind) (jobs []*model.VolumeJob) {
	for _, c := range m.Copies {
		for _, id := range []string{c.Receive, c.Send} {
			if j := v.VolumeJob(id); j != nil && slices.Contains(kinds, j.Kind) {
				jobs = append(jobs, j)
			}
		}
	}
	return jobs
}

func isReceiving(v View, m *state.Move) bool {
	return slices.ContainsFunc(jobsOf(v, m, model.ReceiveJob), func(j *model.VolumeJob) bool { return j.Task != "" })
}

// whyBroken returns why a move cannot get to its switch, or "".
func whyBroken(v View, m *state.Move) string {
	if n := v.NodeByUID(m.Target); n == nil || n.Status != model.Healthy {
		return "node " + string(m.To) + " does not answer"
	}
	restored := v.Condition(model.Restored)
	if restored != nil && restored.Status == model.Holds && state.Moves.Row(v, m.Project).Revision < restored.Revision {
		return "the server was restored from a backup"
	}
	for _, o := range m.Volumes {
		if where := volumes.WhereLost(v, o.Name); where != "" {
			return "the volume " + o.Name + " " + where
		}
	}
	for _, c := range m.Copies {
		for _, id := range []string{c.Receive, c.Send} {
			if j := v.VolumeJob(id); j == nil && id != "" {
				return id + " has failed"
			} else if j != nil && j.Ended() {
				return fmt.Sprintf("%s on %s: %s", j.ID, j.Node, j.StatusReason)
			}
		}
	}
	if len(movingReplicas(v, m)) < len(m.Replicas) {
		return "one of its apps was removed"
	}
	return ""
}

// abortMove ends the jobs of a move, whose copies are then deleted, and lets its replicas start again.
func (r *Area) abortMove(v View, w *Writes, m *state.Move, reason string) error {
	for _, j := range jobsOf(v, m, model.SendJob, model.ReceiveJob) {
		if !j.Ended() {
			r.endJob(v, w, j.Clone(), "its move has ended: "+reason)
		}
	}
	if m.Status == model.MoveCopying {
		return r.setStep(w, m, model.MoveFailed, reason)
	}
	return r.setStep(w, m, model.MoveReturning, reason)
}

func (r *Area) beginStop(v View, w *Writes, m *state.Move) error {
	if isReceiving(v, m) {
		return nil
	}
	for j := range v.OpenVolumeJobs() {
		moves := slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return m.HasVolume(o.Name) })
		if j.Kind == model.BackupJob && moves {
			return r.setStep(w, m, m.Status, "waiting for the backup "+j.ID)
		}
	}
	if err := r.checkNewNode(v, m); err != nil {
		return r.abortMove(v, w, m, err.Error())
	}
	return r.setStep(w, m, model.MoveStopping, "stopping the replicas")
}

// stopReplicas removes the replicas, dependents first. Then it starts the final copy.
func (r *Area) stopReplicas(v View, w *Writes, m *state.Move) error {
	var left []*model.Service
	needed := map[string]bool{}
	for _, o := range m.Replicas {
		for _, s := range presentReplicas(v, o.AppID, o.Number) {
			switch n := v.NodeByUID(v.AnyInstance(s.InstanceID).NodeUID); {
			case !leaves(m, n):
			case n.Status != model.Healthy: // it has none of the volumes
				r.removeReplica(v, w, m, s)
			default:
				left = append(left, s)
				noteDependencies(needed, v.App(o.AppID))
			}
		}
	}
	due := slices.DeleteFunc(slices.Clone(left),
		func(s *model.Service) bool { return needed[strings.ToLower(v.App(s.Replica.AppID).Name)] })
	if len(due) == 0 { // apps of different versions may form a cycle
		due = left
	}
	for _, s := range due {
		r.removeReplica(v, w, m, s)
	}
	if len(left) > 0 {
		return nil
	}
	if i := remainingUser(v, m); i != nil {
		if i.Desired == model.WantTerminated || core.EndsWithService(v, i.ID) {
			return nil
		}
		return r.abortMove(v, w, m, "instance "+string(i.ID)+" still uses one of the volumes")
	}
	for _, j := range jobsOf(v, m, model.ReceiveJob) {
		j = j.Clone()
		j.Task, j.StatusReason = model.ReceiveRestTask, "copying what has changed"
		w.VolumeJob(j, j.StatusReason)
	}
	return r.setStep(w, m, model.MoveCopyingRest, "copying what has changed")
}

// removeReplica skips the default drain if no other replica could take the clients, because it would only add outage.
func (r *Area) removeReplica(v View, w *Writes, m *state.Move, s *model.Service) {
	a, staying := v.App(s.Replica.AppID), false
	for number := range a.Replicas {
		staying = staying || m.Replica(model.ReplicaName(a.Name, number+1)) == nil
	}
	if release := v.Release(a.ID, s.Replica.Release); !staying && release != nil && release.Settings.DrainFor == nil {
		s = s.Clone()
		s.DrainFor = 0
	}
	r.fleet.BeginRemoval(v, w, s, "its project is moved to "+string(m.To))
}

func noteDependencies(needed map[string]bool, a *model.App) {
	if a.Member != nil {
		for _, d := range a.Member.DependsOn {
			needed[strings.ToLower(d.App)] = true
		}
	}
}

// remainingUser returns an instance that mounts an original volume, or nil.
func remainingUser(v View, m *state.Move) *model.Instance {
	for _, j := range jobsOf(v, m, model.SendJob) {
		for _, o := range j.Volumes {
			for i := range volumes.UsersOf(v, j.NodeUID, o.Name) {
				return i
			}
		}
	}
	return nil
}

// checkSwitch refuses copies that are gone or could be outdated, and a node on which the replicas no longer fit.
func (r *Area) checkSwitch(v View, m *state.Move) error {
	if i := remainingUser(v, m); i != nil {
		return fmt.Errorf("instance %s uses one of the volumes", i.ID)
	}
	for _, j := range jobsOf(v, m, model.ReceiveJob) {
		for _, o := range j.Volumes {
			if v.NodeByUID(m.Target).VolumeIdentity(o.Temporary).Found == "" {
				return fmt.Errorf("the copy of %s has disappeared from %s", o.Name, m.To)
			}
		}
	}
	return r.checkNewNode(v, m)
}

// switchVolumes makes all copies the volumes, as soon as all are complete.
func (r *Area) switchVolumes(v View, w *Writes, m *state.Move) error {
	if isReceiving(v, m) {
		return nil
	}
	if err := r.checkSwitch(v, m); err != nil {
		return r.abortMove(v, w, m, err.Error())
	}
	for _, j := range jobsOf(v, m, model.SendJob) {
		r.endJob(v, w, j.Clone(), "")
	}
	keptAs := map[string]string{}
	for _, j := range jobsOf(v, m, model.ReceiveJob) {
		r.install(v, w, j.Clone())
		for _, o := range j.Volumes {
			keptAs[o.Name] = o.KeptAs
		}
	}
	m.Volumes = slices.Clone(m.Volumes)
	for k, o := range m.Volumes {
		m.Volumes[k].KeptAs = keptAs[o.Name]
	}
	for _, a := range movingReplicas(v, m).apps() {
		if a.Member != nil {
			a = a.Clone()
			a.EditMember().Node = m.Target
			w.App(a, "its project is moved to "+string(m.To))
		}
	}
	return r.setStep(w, m, model.MoveSwitching, "putting the copies in place")
}

func (r *Area) awaitRenames(v View, w *Writes, m *state.Move) error {
	for _, j := range jobsOf(v, m, model.ReceiveJob) {
		if j.Status == model.JobFailed {
			return r.setStep(w, m, model.MoveFailed, fmt.Sprintf("%s on %s: %s", j.ID, j.Node, j.StatusReason))
		}
	}
	if !isReceiving(v, m) {
		return r.setStep(w, m, model.MoveStarting, "starting the replicas on "+string(m.To))
	}
	return r.failIfTargetLost(v, w, m)
}

// failIfTargetLost ends a move after its switch, so that its apps can be recovered. Its jobs wait for the node.
func (r *Area) failIfTargetLost(v View, w *Writes, m *state.Move) error {
	if n := v.NodeByUID(m.Target); n != nil && n.Status == model.Healthy {
		return nil
	}
	return r.setStep(w, m, model.MoveFailed,
		"node "+string(m.To)+" has the volumes now, but does not answer; their apps start when it returns")
}

func (r *Area) awaitStart(v View, w *Writes, m *state.Move) error {
	for _, set := range movingReplicas(v, m) {
		s, _ := liveReplica(v, set.App.ID, set.Number)
		switch {
		case !apps.NeedsReplica(set.App, set.Number):
		case s != nil && s.Replica.Serving && set.App.Status != model.AppDeploying:
		case r.isOverdue(v, m):
			return r.setStep(w, m, model.MoveFailed, fmt.Sprintf("%s is on %s now, but is not ready: %s",
				core.AppPath(set.App), m.To, set.App.StatusReason))
		default:
			return r.failIfTargetLost(v, w, m)
		}
	}
	return r.setStep(w, m, model.MoveSucceeded, "the project runs on "+string(m.To))
}

// awaitReturn ends a failed move when its replicas have nodes again. Until then, they may start on a cordoned node.
func (r *Area) awaitReturn(v View, w *Writes, m *state.Move) error {
	for _, o := range m.Replicas {
		a, n := v.App(o.AppID), v.LiveNode(string(o.From))
		if a == nil || n == nil || n.Status != model.Healthy && n.Schedulable {
			continue
		}
		if s, _ := liveReplica(v, a.ID, o.Number); s == nil && apps.NeedsReplica(a, o.Number) && !r.isOverdue(v, m) {
			return nil
		}
	}
	return r.setStep(w, m, model.MoveFailed, m.StatusReason)
}

func stopwatchOf(m *state.Move) model.AppID { return model.AppID(state.Moves.ID(m.Project)) }

// isOverdue reports whether the replicas have had the longest deadline of their apps to start.
func (r *Area) isOverdue(v View, m *state.Move) (overdue bool) {
	var deadline time.Duration
	for _, a := range movingReplicas(v, m).apps() {
		deadline = max(deadline, a.Rollout.Deadline)
	}
	r.apps.Stopwatches.Observe(stopwatchOf(m), func(l *core.Laps) {
		overdue = l.Elapsed(string(m.Status), m.CreatedAt, deadline)
	})
	return overdue
}
