package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
)

// publishedEntries records what the feed has received. It is used by a single goroutine.
type publishedEntries struct {
	changes           controller.Changes
	lastFullPass      time.Time       // when the feed last received all entries
	awaitingHeartbeat map[string]bool // keys of the entries that the feed may not refresh yet
	withdrawals       withdrawals
}

// publish passes changed own entries to the feed. The feed receives all of them at the start, after the state was
// loaded again, and whenever controller.FullPassEvery has passed.
func (r *Area) publish(ctx context.Context, published *publishedEntries) {
	if r.Feed == nil {
		return
	}
	changes, hasAllChanges := published.changes.Next(ctx, r.Hub)
	v := r.View()
	feed, acceptsDifferences := r.Feed.(FeedUpdater)
	isFullPassDue := time.Since(published.lastFullPass) >= controller.FullPassEvery
	// The retirements come first, or a retired entry would get an ordinary marker before its own.
	r.retireEntries(v, &published.withdrawals, changes, !hasAllChanges || isFullPassDue)
	if !acceptsDifferences || !hasAllChanges || isFullPassDue {
		published.lastFullPass = time.Now()
		published.awaitingHeartbeat = map[string]bool{}
		r.Feed.Keep(r.feedEntries(v, published))
		return
	}
	var changed []base.FeedEntry
	var removed []*model.Registration
	for key, last := range published.entriesToUpdate(changes) {
		stored := v.Entry(key)
		switch {
		case stored != nil:
			entry := r.feedEntry(v, stored, published)
			hasChanged := last != nil
			if hasChanged || entry.Refresh {
				changed = append(changed, entry)
			}
		case last != nil:
			removed = append(removed, last)
			delete(published.awaitingHeartbeat, key)
		}
	}
	if len(changed)+len(removed) > 0 {
		feed.Update(changed, removed)
	}
}

// entriesToUpdate returns the own entries that have changed, by key. Unchanged entries that await a heartbeat have the
// value nil.
func (p *publishedEntries) entriesToUpdate(changes []*model.Change) map[string]*model.Registration {
	touched := map[string]*model.Registration{}
	for key := range p.awaitingHeartbeat {
		touched[key] = nil
	}
	for _, change := range changes {
		if change.Entry != nil && change.Entry.Own {
			touched[change.Entry.Key] = &change.Entry.Registration
		}
	}
	return touched
}

func (r *Area) feedEntries(v View, published *publishedEntries) (entries []base.FeedEntry) {
	for entry := range v.Entries() {
		if entry.Own {
			entries = append(entries, r.feedEntry(v, entry, published))
		}
	}
	return entries
}

// feedEntry converts an entry for the feed, and records whether it awaits a heartbeat.
func (r *Area) feedEntry(v View, stored *model.Entry, published *publishedEntries) base.FeedEntry {
	entry := base.FeedEntry{Registration: &stored.Registration, Refresh: r.mayRefresh(v, stored)}
	if entry.Refresh {
		delete(published.awaitingHeartbeat, stored.Key)
	} else {
		published.awaitingHeartbeat[stored.Key] = true
	}
	return entry
}

// mayRefresh reports whether an entry may be refreshed. The entry of a service whose node has not sent a heartbeat
// since the server started expires.
func (r *Area) mayRefresh(v View, entry *model.Entry) bool {
	if entry.Status == model.EntryStale || slices.Contains(entry.Owners, model.ManualOwner) {
		return true
	}
	return slices.ContainsFunc(entry.Owners, func(owner string) bool {
		service := v.Service(model.ServiceID(owner))
		return service != nil && r.hasRecentHeartbeat(v, service)
	})
}
