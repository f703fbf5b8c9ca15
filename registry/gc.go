package registry

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// collectGarbage deletes what is past its retention: terminated instances, removed services, ended keys and tokens,
// idempotency keys, audit and change log. It also fails instances that found no node before their deadline.
func (r *Registry) collectGarbage(ctx context.Context) error {
	flush := time.NewTicker(r.opts.FlushInterval)
	defer flush.Stop()
	sweep := time.NewTicker(r.opts.SweepInterval)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sweep.C:
			r.expire(ctx)
		case <-flush.C:
			r.tidy(ctx)
		}
	}
}

// expire handles objects whose deadline has passed. It commits nothing when there are none.
func (r *Registry) expire(ctx context.Context) {
	v, now := r.View(), r.opts.Now()
	due := len(r.overdue(v, now)) + len(r.outlived(v, now)) + len(r.buried(v, now)) + len(drainSteps(v, now)) +
		len(r.outlivedServices(v, now)) + len(r.endedKeys(v, now)) +
		len(r.endedTokens(v, now)) + len(r.endedOverlaps(v, now))
	restored := r.restoreIsOver(v, now)
	if due == 0 && !restored {
		return
	}
	err := r.system(ctx, func(v View, w *Writes) error {
		if r.restoreIsOver(v, now) {
			w.Condition(&model.Condition{Name: model.Restored, Status: model.Clear, Since: state.Stamp(now), Reason: "every node has reported, and no instance or service is UNKNOWN"})
		}
		for _, i := range r.overdue(v, now) {
			next := i.Clone()
			at := state.Stamp(now)
			next.Status, next.StatusReason, next.EndedAt = model.Failed, "no node fitted before its deadline", &at
			w.Instance(next, next.StatusReason)
		}
		for _, i := range r.outlived(v, now) {
			w.Forget(i, "terminated a while ago") // its services are deleted with it
			for _, s := range v.ServicesOf(i.ID) {
				r.outputs.forget(s.ID)
			}
		}
		for _, d := range drainSteps(v, now) {
			r.drainStep(v, w, d, now)
		}
		for _, s := range r.outlivedServices(v, now) {
			w.ForgetService(s, "removed a while ago")
			r.outputs.forget(s.ID)
		}
		for _, n := range r.buried(v, now) {
			w.ForgetNode(n, "pruned a while ago")
		}
		for _, k := range r.endedKeys(v, now) {
			w.ForgetKey(k, "ended a while ago")
		}
		for _, k := range r.endedOverlaps(v, now) {
			next := k.Clone()
			next.FormerHash, next.FormerUntil = "", nil
			w.Key(next, "the previous secret has expired")
		}
		for _, t := range r.endedTokens(v, now) {
			w.ForgetToken(t, "ended a while ago")
		}
		return nil
	})
	if err != nil {
		r.Logger.Warn("garbage collection failed; retrying", "err", err)
	}
}

func (r *Registry) overdue(v View, now time.Time) (due []*model.Instance) {
	for i := range v.InstancesIn(model.Pending) {
		if i.QueueDeadline != nil && !now.Before(*i.QueueDeadline) {
			due = append(due, i)
		}
	}
	return due
}

func (r *Registry) outlived(v View, now time.Time) (due []*model.Instance) {
	for i := range v.InstancesIn(model.Terminated) {
		if r.hasOutlived(v, i, now) {
			due = append(due, i)
		}
	}
	return due
}

// hasOutlived reports whether the retention of an instance has ended. It lasts while a node port of its services rests.
func (r *Registry) hasOutlived(v View, i *model.Instance, now time.Time) bool {
	if i.Status != model.Terminated || i.TerminatedAt == nil || now.Sub(*i.TerminatedAt) < r.opts.TerminatedTTL {
		return false
	}
	if i.Lease > 0 { // its app waits for the end of the lease
		return false
	}
	// Its services ended no later than it did, even if the clock was ahead when they were removed.
	rests := func(s *model.Service) bool { return r.ports().Rests(s, now) }
	return now.Sub(*i.TerminatedAt) >= r.opts.AddressRest || !slices.ContainsFunc(v.ServicesOf(i.ID), rests)
}

// buried returns the pruned nodes whose time to return has passed. A node is retained while an instance refers to it,
// because its return could bring the instance back.
func (r *Registry) buried(v View, now time.Time) (due []*model.Node) {
	for n := range v.Nodes() {
		if n.Status == model.Pruned && now.Sub(n.StatusSince) >= r.opts.Tombstone && !refersTo(v, n.UID) {
			due = append(due, n)
		}
	}
	return due
}

// outlivedServices returns the removed services whose retention has ended. It leaves out services that are deleted with
// their instances.
func (r *Registry) outlivedServices(v View, now time.Time) (due []*model.Service) {
	for s := range v.Services() {
		if s.RemovedAt == nil || now.Sub(*s.RemovedAt) < r.opts.TerminatedTTL || r.ports().Rests(s, now) {
			continue
		}
		// An app finds a lease through the service, and has to see it end even if the clock jumps past the retention.
		if i := v.AnyInstance(s.InstanceID); i == nil || i.Lease == 0 && !r.hasOutlived(v, i, now) {
			due = append(due, s)
		}
	}
	return due
}

// endedKeys returns the revoked and expired keys whose retention has ended. Sessions, of which there can be many, are
// retained for a shorter time; the audit still has the sign-ins.
func (r *Registry) endedKeys(v View, now time.Time) (due []*model.AccessKey) {
	for k := range v.Keys() {
		at := k.RevokedAt
		if at == nil {
			at = k.ExpiresAt
		}
		keep := r.opts.KeepAudit
		if k.Parent != "" {
			keep = min(keep, sessionKept)
		}
		if at != nil && now.Sub(*at) >= keep {
			due = append(due, k)
		}
	}
	return due
}

// endedOverlaps returns the active keys whose former secret has expired. Deleting that secret is a change, which closes
// the streams that it opened.
func (r *Registry) endedOverlaps(v View, now time.Time) (due []*model.AccessKey) {
	for k := range v.Keys() {
		if k.FormerUntil != nil && !now.Before(*k.FormerUntil) && k.StatusAt(now) == model.KeyActive {
			due = append(due, k)
		}
	}
	return due
}

func (r *Registry) endedTokens(v View, now time.Time) (due []*model.JoinToken) {
	for t := range v.Tokens() {
		if now.Sub(t.ExpiresAt) >= r.opts.KeepAudit {
			due = append(due, t)
		}
	}
	return due
}

// refersTo reports whether an instance is on the node or pinned to it.
func refersTo(v View, uid model.NodeUID) bool {
	if v.HasInstances(uid) {
		return true // found by the index; this runs in each sweep
	}
	for i := range v.Instances() {
		if i.PinnedNode == uid {
			return true
		}
	}
	return false
}

// tidy does the regular work that causes no entries in the change log.
func (r *Registry) tidy(ctx context.Context) {
	r.pasts.expire()
	if err := r.flushLastSeen(ctx); err != nil {
		r.Logger.Warn("cannot store when the nodes were last seen", "err", err)
	}
	if err := r.forgetRequests(ctx); err != nil {
		r.Logger.Warn("cannot delete expired requestIds", "err", err)
	}
	if err := r.flushLastUsed(ctx); err != nil {
		r.Logger.Warn("cannot store when the keys were last used", "err", err)
	}
	if err := r.Store.ForgetAudit(ctx, state.Stamp(r.opts.Now()).Add(-r.opts.KeepAudit)); err != nil {
		r.Logger.Warn("cannot delete old audit entries", "err", err)
	}
	if err := r.compact(ctx); err != nil {
		r.Logger.Warn("cannot compact the change log", "err", err)
	}
	if err := r.checkpoint(ctx); err != nil {
		r.Logger.Warn("cannot copy the write-ahead log into the database file; retrying", "err", err)
	}
}

// checkpoint copies the write-ahead log into the database file, so that a copy of that file alone is usable.
func (r *Registry) checkpoint(ctx context.Context) error {
	s, ok := r.Store.(Checkpointer)
	if !ok {
		return nil
	}
	_, err := s.Checkpoint(ctx)
	return err
}

// compact deletes changes that exceed the retention. It raises the hub's floor first, so the hub never offers to resume
// from a deleted change.
func (r *Registry) compact(ctx context.Context) error {
	_, _, err := r.Store.Compact(ctx, model.Retention{
		Keep: r.opts.KeepChanges, MaxAge: r.opts.KeepChangesFor, Now: r.opts.Now(), Raise: r.Hub.SetFloor,
	})
	return err
}

// forgetRequests deletes expired requestIds, first from the database and then from memory.
func (r *Registry) forgetRequests(ctx context.Context) error {
	before := state.Stamp(r.opts.Now()).Add(-r.opts.RequestTTL)
	if len(r.View().RequestsBefore(before)) == 0 {
		return nil
	}
	if err := r.Store.ForgetRequests(ctx, before); err != nil {
		return err
	}
	return r.system(ctx, func(v View, w *Writes) error {
		for _, request := range v.RequestsBefore(before) {
			w.ForgetRequest(request)
		}
		return nil
	})
}
