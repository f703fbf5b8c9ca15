package core

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// collectGarbage deletes what is past its retention: terminated instances, removed services, ended keys and tokens,
// idempotency keys, audit and change log. It also fails instances that found no node before their deadline.
func (r *ControlPlane) collectGarbage(ctx context.Context) error {
	flush := time.NewTicker(r.Core.Opts.FlushInterval)
	defer flush.Stop()
	sweep := delay.Tick(r.Core.Opts.SweepInterval)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sweep:
			sweep = delay.Tick(r.Core.Opts.SweepInterval)
			r.expireObjects(ctx)
			r.Fleet.RestartDueInstances(ctx)
			r.Fleet.EndOverduePauses(ctx)
			r.Services.AdvanceMaintenances(ctx)
			r.Services.RemoveExpiredLeases(ctx)
			r.Services.MarkOverdueChecks(ctx)
			r.Fleet.PlaceOnFreedMemory(ctx)
		case <-flush.C:
			r.flushAndCompact(ctx)
		}
	}
}

// expireObjects handles objects whose deadline has passed. It commits nothing when there are none.
func (r *ControlPlane) expireObjects(ctx context.Context) {
	now := r.Core.Opts.Now()
	r.Core.CommitStep(ctx, "delete expired objects", func(v View, w *Writes) error {
		r.NodeSync.ClearRestored(v, w, now)
		for _, deleted := range r.Fleet.CollectGarbage(v, w, now) {
			r.Services.CheckOutputs.Forget(deleted)
		}
		r.Access.CollectGarbage(v, w)
		catalog.DeleteUnusedSecrets(v, w)
		return nil
	})
}

// flushAndCompact does the regular work that causes no entries in the change log.
func (r *ControlPlane) flushAndCompact(ctx context.Context) {
	if err := r.Heartbeats.FlushLastSeen(ctx); err != nil {
		r.Logger.Warn("cannot store when the nodes were last seen", "err", err)
	}
	if err := r.forgetRequests(ctx); err != nil {
		r.Logger.Warn("cannot delete expired requestIds", "err", err)
	}
	if err := r.Core.FlushLastUsed(ctx); err != nil {
		r.Logger.Warn("cannot store when the keys were last used", "err", err)
	}
	if err := r.Store.ForgetAudit(ctx, r.expiredBefore(r.Core.Opts.KeepAudit)); err != nil {
		r.Logger.Warn("cannot delete old audit entries", "err", err)
	}
	if err := r.compact(ctx); err != nil {
		r.Logger.Warn("cannot compact the change log", "err", err)
	}
	if err := r.checkpoint(ctx); err != nil {
		r.Logger.Warn("cannot copy the write-ahead log into the database file; retrying", "err", err)
	}
}

// expiredBefore returns the time before which records are past a retention.
func (r *ControlPlane) expiredBefore(retention time.Duration) time.Time {
	return state.Stamp(r.Core.ExpiryTime(retention)).Add(-retention)
}

// checkpoint copies the write-ahead log into the database file, so that a copy of that file alone is usable.
func (r *ControlPlane) checkpoint(ctx context.Context) error {
	_, err := r.Store.Checkpoint(ctx)
	return err
}

// compact deletes changes that exceed the retention. It raises the hub's floor first, so the hub never offers to resume
// from a deleted change.
func (r *ControlPlane) compact(ctx context.Context) error {
	_, _, err := r.Store.Compact(ctx, model.Retention{
		Keep:   r.Core.Opts.KeepChanges,
		MaxAge: r.Core.Opts.KeepChangesFor,
		Now:    r.Core.ExpiryTime(r.Core.Opts.KeepChangesFor),
		Raise:  r.Hub.SetFloor,
	})
	return err
}

// forgetRequests deletes expired requestIds, first from the database and then from memory.
func (r *ControlPlane) forgetRequests(ctx context.Context) error {
	before := r.expiredBefore(r.Core.Opts.RequestTTL)
	if len(r.View().RequestsBefore(before)) == 0 {
		return nil
	}
	if err := r.Store.ForgetRequests(ctx, before); err != nil {
		return err
	}
	return r.Core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		for _, request := range v.RequestsBefore(before) {
			w.ForgetRequest(request)
		}
		return nil
	})
}
