package traffic

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/discovery"
)

// feedNames selects the names of the discovery feed that nodes get: those with a manual entry or an external service.
// Names with a replica are left out, because they would show the addresses of private projects to every instance.
// It counts these reasons, so that a change does not cost a pass over the other entries of its name.
type feedNames struct {
	names   map[string]*feedName
	uses    map[feedUser][]feedUse
	changed map[string]bool // the names that the present update concerns
}

// feedUser is a service, or the key of an entry.
type feedUser struct {
	service model.ServiceID
	entry   string
}

// feedUse is the use of a name by a feedUser.
type feedUse struct {
	name                  string
	isExternal, isReplica bool
}

type feedName struct {
	entries             map[string]*model.Entry // by key
	externals, replicas int                     // numbers of uses
	isSent              bool
}

// evaluateAll adds all records to a complete update.
func (f *feedNames) evaluateAll(v View, update *directory.Update) {
	*f = feedNames{names: map[string]*feedName{}, uses: map[feedUser][]feedUse{}, changed: map[string]bool{}}
	update.Feed = map[string]directory.FeedRecord{}
	for service := range v.Services() {
		f.setUses(feedUser{service: service.ID}, usesOfService(service), nil)
	}
	for entry := range v.Entries() {
		f.setUses(feedUser{entry: entry.Key}, usesOfEntry(v, entry), entry)
	}
	f.evaluateNames(update)
}

// evaluateChanges adds the records that the changes affect to an update.
func (f *feedNames) evaluateChanges(v View, update *directory.Update, changes []*model.Change) {
	f.changed = map[string]bool{}
	update.Feed = map[string]directory.FeedRecord{}
	entries := map[string]*model.Entry{}
	for _, change := range changes {
		if change.Service != nil {
			f.setUses(feedUser{service: change.Service.ID}, usesOfService(v.Service(change.Service.ID)), nil)
		}
		if change.Entry != nil {
			entries[change.Entry.Key] = v.Entry(change.Entry.Key)
		}
	}
	for key, entry := range entries {
		f.setUses(feedUser{entry: key}, usesOfEntry(v, entry), entry)
	}
	f.evaluateNames(update)
	for key, entry := range entries {
		if entry != nil && f.names[nameOfEntry(entry)].isSent {
			update.Feed[key] = feedRecord(entry)
		} else {
			update.GoneFeed = append(update.GoneFeed, key)
		}
	}
}

// setUses replaces the uses of a service or an entry. entry is nil for a service.
func (f *feedNames) setUses(user feedUser, uses []feedUse, entry *model.Entry) {
	for _, use := range f.uses[user] {
		f.countUse(use, -1)
		delete(f.names[use.name].entries, user.entry)
	}
	for _, use := range uses {
		f.countUse(use, 1)
		if entry != nil {
			f.names[use.name].entries[user.entry] = entry
		}
	}
	if len(uses) == 0 {
		delete(f.uses, user)
		return
	}
	f.uses[user] = uses
}

func (f *feedNames) countUse(use feedUse, step int) {
	f.changed[use.name] = true
	if f.names[use.name] == nil {
		f.names[use.name] = &feedName{entries: map[string]*model.Entry{}}
	}
	if use.isExternal {
		f.names[use.name].externals += step
	}
	if use.isReplica {
		f.names[use.name].replicas += step
	}
}

// evaluateNames adds the records of the names that nodes begin to get, and removes those that they no longer get.
func (f *feedNames) evaluateNames(update *directory.Update) {
	for text := range f.changed {
		name := f.names[text]
		wasSent := name.isSent
		name.isSent = name.externals > 0 && name.replicas == 0
		switch {
		case name.isSent && !wasSent:
			update.Feed[text] = directory.FeedRecord{Name: text}
			for key, entry := range name.entries {
				update.Feed[key] = feedRecord(entry)
			}
		case wasSent && !name.isSent:
			update.GoneFeed = append(update.GoneFeed, text)
			for key := range name.entries {
				update.GoneFeed = append(update.GoneFeed, key)
			}
		}
		if name.externals+name.replicas+len(name.entries) == 0 {
			delete(f.names, text)
		}
	}
}

// usesOfService returns the names that an external service or a replica has while it is healthy. service may be nil.
func usesOfService(service *model.Service) (uses []feedUse) {
	if service == nil || service.Gone() {
		return nil
	}
	use := feedUse{isExternal: service.External != nil, isReplica: service.Replica != nil}
	if !use.isExternal && !use.isReplica {
		return nil
	}
	for _, spec := range service.RegisterWhenStable {
		use.name = directory.FeedName(spec.Cluster, cmp.Or(spec.Service, service.Name))
		uses = append(uses, use)
	}
	return uses
}

// usesOfEntry also looks for replicas, because an entry is deleted a moment after its service. entry may be nil.
func usesOfEntry(v View, entry *model.Entry) []feedUse {
	if entry == nil {
		return nil
	}
	isReplica := func(id model.ServiceID) bool {
		service := v.Service(id)
		return service != nil && service.Replica != nil
	}
	return []feedUse{{
		name:       nameOfEntry(entry),
		isExternal: entry.Own && slices.Contains(entry.Owners, model.ManualOwner),
		isReplica:  entry.Own && slices.ContainsFunc(discovery.OwningServices(entry), isReplica),
	}}
}

func nameOfEntry(entry *model.Entry) string { return directory.FeedName(entry.Cluster, entry.Service) }

func feedRecord(entry *model.Entry) directory.FeedRecord {
	address, _ := netip.ParseAddr(entry.Address) // nodes ignore a record without an address
	return directory.FeedRecord{
		Name:     nameOfEntry(entry),
		Protocol: entry.Protocol,
		Address:  address,
		Port:     core.ValueOrZero(entry.Port),
		Priority: entry.Priority,
		Stale:    entry.Status == model.EntryStale,
		Foreign:  !entry.Own,
	}
}
