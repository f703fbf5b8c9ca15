package discovery

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// FeedRetirer is a Feed that tells its readers which entries are retired. A reader of NATS has no server that it could
// ask for [Area.RetiredServices].
type FeedRetirer interface {
	// Retire deletes entries from the feed, and says that their owners were stopped, removed, deregistered or put into
	// maintenance. The entries may have left the feed earlier. Retire must not block.
	Retire(entries []*model.Registration)
}

// withdrawals remembers the own entries that have left the feed, until their owners are retired. That can take days: a
// service often fails first, and is put into maintenance or removed later. It is used by a single goroutine.
type withdrawals struct {
	// published has the present entries by key. Changes are not enough to find the withdrawn ones, because a pass after
	// thousands of changes gets none.
	published   map[string]*model.Entry
	withdrawn   map[string]*model.Entry // by key
	keysByOwner map[string][]string     // of withdrawn entries; until the next full pass, also of earlier ones
}

// retireEntries tells the feed of the withdrawn entries whose owners are all retired. A full pass examines every entry,
// and any other pass those that the changes may affect.
func (r *Area) retireEntries(v View, known *withdrawals, changes []*model.Change, isFullPass bool) {
	feed, ok := r.Feed.(FeedRetirer)
	if !ok {
		return
	}
	if known.published == nil {
		known.published = r.entriesWithdrawnBeforeStart(v)
		known.withdrawn = map[string]*model.Entry{}
	}
	var keys []string
	if isFullPass {
		keys = known.compareAll(v)
	} else {
		keys = known.follow(v, changes)
	}
	if retired := known.takeRetired(v, keys); len(retired) > 0 {
		feed.Retire(retired)
	}
}

// entriesWithdrawnBeforeStart returns, by key, the entries that services have had and now lack. The state has no record
// of them, so these are the entries that the services would get now.
func (r *Area) entriesWithdrawnBeforeStart(v View) map[string]*model.Entry {
	entries := map[string]*model.Entry{}
	for service := range v.Services() {
		if service.NeverPublished || v.HasEntries(service.ID) {
			continue
		}
		for _, registration := range r.entriesOf(v, service) {
			key := model.OwnEntryKey(&registration)
			if entries[key] == nil {
				entries[key] = &model.Entry{Key: key, Registration: registration}
			}
			entries[key].Owners = append(entries[key].Owners, string(service.ID))
		}
	}
	return entries
}

// compareAll brings the records up to date with a view, and returns the keys of all withdrawn entries.
func (w *withdrawals) compareAll(v View) []string {
	earlier := w.withdrawn
	maps.Copy(earlier, w.published)
	w.published, w.withdrawn = map[string]*model.Entry{}, map[string]*model.Entry{}
	w.keysByOwner = map[string][]string{}
	for entry := range v.Entries() {
		if entry.Own {
			w.published[entry.Key] = entry
		}
	}
	for key, entry := range earlier {
		if w.published[key] == nil && !hasMoved(v, entry) {
			w.addWithdrawn(entry)
		}
	}
	return slices.Collect(maps.Keys(w.withdrawn))
}

// hasMoved reports whether an owner of a withdrawn entry has another entry under the same name. Readers then have no
// reason to keep the old address, and the records of a service that moves often must not pile up.
func hasMoved(v View, entry *model.Entry) bool {
	for _, id := range OwningServices(entry) {
		for other := range state.EntriesOwnedBy(v, id) {
			if state.NameOfEntry(&other.Registration) == state.NameOfEntry(&entry.Registration) {
				return true
			}
		}
	}
	return false
}

func (w *withdrawals) addWithdrawn(entry *model.Entry) {
	w.withdrawn[entry.Key] = entry
	for _, owner := range entry.Owners {
		if owner != model.ManualOwner && !slices.Contains(w.keysByOwner[owner], entry.Key) {
			w.keysByOwner[owner] = append(w.keysByOwner[owner], entry.Key)
		}
	}
}

// follow records the changes of entries, and returns the keys of the entries that the changes may have retired.
func (w *withdrawals) follow(v View, changes []*model.Change) (keys []string) {
	affectsAll := false
	for _, change := range changes {
		switch {
		case change.Entry != nil && !change.Entry.Own:
		case change.Entry != nil && change.Deleted:
			delete(w.published, change.Entry.Key)
			w.addWithdrawn(change.Entry)
			keys = append(keys, change.Entry.Key)
		case change.Entry != nil:
			w.published[change.Entry.Key] = change.Entry
			delete(w.withdrawn, change.Entry.Key)
		case change.Service != nil:
			keys = append(keys, w.keysByOwner[string(change.Service.ID)]...)
		case change.Instance != nil:
			for _, service := range v.ServicesOf(change.Instance.ID) {
				keys = append(keys, w.keysByOwner[string(service.ID)]...)
			}
		default: // such as a node that is forgotten, or the owner of a replica
			affectsAll = true
		}
	}
	if affectsAll {
		return slices.Collect(maps.Keys(w.withdrawn))
	}
	return keys
}

// takeRetired forgets and returns those withdrawn entries among some keys whose owners are all retired.
func (w *withdrawals) takeRetired(v View, keys []string) (retired []*model.Registration) {
	var owners []string
	for _, key := range keys {
		if entry := w.withdrawn[key]; entry != nil {
			owners = append(owners, entry.Owners...)
		}
	}
	if len(owners) == 0 {
		return nil
	}
	isRetired := map[string]bool{model.ManualOwner: true} // only a deregistration withdraws a manual entry
	for _, id := range retiredServices(v, owners) {
		isRetired[id] = true
	}
	isActive := func(owner string) bool { return !isRetired[owner] }
	for _, key := range keys {
		entry := w.withdrawn[key]
		hasReturned := v.Entry(key) != nil // the view may be ahead of the changes
		if entry != nil && !hasReturned && !slices.ContainsFunc(entry.Owners, isActive) {
			retired = append(retired, &entry.Registration)
			delete(w.withdrawn, key)
		}
	}
	return retired
}
