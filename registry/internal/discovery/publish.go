package discovery

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// publishedEntries records what the feed has received. It is used by a single goroutine.
type publishedEntries struct {
	changes controller.Changes
	full    time.Time       // when the feed last received all entries
	unheard map[string]bool // keys of the entries that the feed may not refresh yet
}

// publish passes changed own entries to the feed. The feed receives all of them at the start, after the state was
// loaded again, and whenever controller.FullPassEvery has passed.
func (r *Area) publish(ctx context.Context, p *publishedEntries) {
	if r.Feed == nil {
		return
	}
	changes, known := p.changes.Next(ctx, r.Hub)
	v := r.View()
	feed, able := r.Feed.(FeedUpdater)
	if !able || !known || time.Since(p.full) >= controller.FullPassEvery {
		p.full, p.unheard = time.Now(), map[string]bool{}
		r.Feed.Keep(r.feedEntries(v, p))
		return
	}
	var changed []core.FeedEntry
	var removed []*model.Registration
	for key, last := range p.touched(changes) {
		e := v.Entry(key)
		switch {
		case e != nil:
			if entry := r.feedEntry(v, e, p); last != nil || entry.Refresh {
				changed = append(changed, entry)
			}
		case last != nil:
			removed = append(removed, last)
			delete(p.unheard, key)
		}
	}
	if len(changed)+len(removed) > 0 {
		feed.Update(changed, removed)
	}
}

// touched returns the own entries that have changed, by key, and with nil those that the feed may not refresh yet.
func (p *publishedEntries) touched(changes []*model.Change) map[string]*model.Registration {
	touched := map[string]*model.Registration{}
	for key := range p.unheard {
		touched[key] = nil
	}
	for _, c := range changes {
		if c.Entry != nil && c.Entry.Own {
			touched[c.Entry.Key] = &c.Entry.Registration
		}
	}
	return touched
}

func (r *Area) feedEntries(v View, p *publishedEntries) (entries []core.FeedEntry) {
	for e := range v.Entries() {
		if e.Own {
			entries = append(entries, r.feedEntry(v, e, p))
		}
	}
	return entries
}

func (r *Area) feedEntry(v View, e *model.Entry, p *publishedEntries) core.FeedEntry {
	entry := core.FeedEntry{Registration: &e.Registration, Refresh: r.refreshes(v, e)}
	if entry.Refresh {
		delete(p.unheard, e.Key)
	} else {
		p.unheard[e.Key] = true
	}
	return entry
}

// refreshes reports whether an entry may be refreshed. The entry of a service whose node has not sent a heartbeat since
// the server started expires.
func (r *Area) refreshes(v View, e *model.Entry) bool {
	if e.Status == model.EntryStale || slices.Contains(e.Owners, model.ManualOwner) {
		return true
	}
	return slices.ContainsFunc(e.Owners, func(owner string) bool {
		s := v.Service(model.ServiceID(owner))
		return s != nil && r.heardOf(v, s)
	})
}
