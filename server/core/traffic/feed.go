package traffic

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// feedNames selects the records of the discovery feed that nodes get. It counts the uses of each name, so that a change
// costs a pass over the other records of its name only if it changes their selection.
type feedNames struct {
	names map[string]*feedName
	uses  map[feedUser][]feedUse
}

// feedUser is a service, or the key of an entry.
type feedUser struct {
	service model.ServiceID
	entry   string
}

type feedName struct {
	uses   map[string]feedUse // by key
	counts [useKinds]int
	sent   [useKinds]bool
}

// isSent reports whether nodes answer for a name even while it is empty: it has a manual entry or an external service.
// Replicas do not count. An instance that may reach no replica would otherwise get an empty answer instead of asking
// the node's resolvers.
func (n *feedName) isSent() bool { return n.counts[manualEntry]+n.countExternals() > 0 }

func (n *feedName) countExternals() int { return n.counts[externalMember] + n.counts[displacedMember] }

// selectKinds returns the kinds of records that nodes get.
func (n *feedName) selectKinds() (selected [useKinds]bool) {
	if !n.isSent() && n.counts[replicaEntry] == 0 {
		return selected
	}
	// Replicas do not count, because some askers cannot reach them. Nodes prefer them to stale records.
	isServed := n.counts[manualEntry]+n.counts[freshEntry] > 0
	selected[manualEntry] = true
	selected[freshEntry] = true
	selected[staleEntry] = true
	selected[replicaEntry] = n.counts[displacedMember] == 0 // the app may be an empty database
	selected[doubtedService] = !isServed
	selected[silentService] = !isServed && n.countExternals() == 1
	return selected
}

// evaluateAll adds all records to a complete update.
func (f *feedNames) evaluateAll(v View, update *directory.Update) {
	*f = feedNames{names: map[string]*feedName{}, uses: map[feedUser][]feedUse{}}
	users := map[feedUser]bool{}
	for service := range state.ExternalServices(v) {
		users[feedUser{service: service.ID}] = true
	}
	for entry := range v.Entries() {
		users[feedUser{entry: entry.Key}] = true
	}
	f.evaluateUsers(v, update, users)
	update.GoneFeed = nil
}

// evaluateChanges adds the records that the changes affect to an update.
func (f *feedNames) evaluateChanges(v View, update *directory.Update, changes []*model.Change) {
	users := map[feedUser]bool{}
	for _, change := range changes {
		switch {
		case change.Service != nil:
			users[feedUser{service: change.Service.ID}] = true
		case change.Entry != nil:
			users[feedUser{entry: change.Entry.Key}] = true
		case change.Release != nil:
			addUsersOfRelease(v, change.Release, users)
		}
	}
	f.evaluateUsers(v, update, users)
}

func addUsersOfRelease(v View, release *model.Release, users map[feedUser]bool) {
	for _, service := range state.ServicesGivingWay(v, &model.Change{Kind: model.KindRelease, Release: release}) {
		users[feedUser{service: service.ID}] = true
	}
	for replica := range v.ReplicasOf(release.AppID) {
		for entry := range state.EntriesOwnedBy(v, replica.ID) {
			users[feedUser{entry: entry.Key}] = true
		}
	}
}

func (f *feedNames) evaluateUsers(v View, update *directory.Update, users map[feedUser]bool) {
	changed := map[string][]string{} // the keys of the records, by name
	for user := range users {
		uses := usesOf(v, user)
		for _, use := range slices.Concat(f.uses[user], uses) {
			changed[use.name] = append(changed[use.name], use.key)
		}
		f.setUses(user, uses)
	}
	update.Feed = map[string]directory.FeedRecord{}
	for text, keys := range changed {
		f.evaluateName(update, text, keys)
	}
}

// setUses replaces the uses of a service or an entry.
func (f *feedNames) setUses(user feedUser, uses []feedUse) {
	for _, use := range f.uses[user] {
		f.names[use.name].counts[use.kind]--
		delete(f.names[use.name].uses, use.key)
	}
	delete(f.uses, user)
	for _, use := range uses {
		if f.names[use.name] == nil {
			f.names[use.name] = &feedName{uses: map[string]feedUse{}}
		}
		name := f.names[use.name]
		if _, isRepeated := name.uses[use.key]; !isRepeated {
			name.counts[use.kind]++
			name.uses[use.key] = use
			f.uses[user] = append(f.uses[user], use)
		}
	}
}

// evaluateName adds or removes the changed records of a name, or all of them if their selection has changed.
func (f *feedNames) evaluateName(update *directory.Update, text string, keys []string) {
	name := f.names[text]
	if selected := name.selectKinds(); selected != name.sent {
		name.sent = selected
		keys = slices.AppendSeq(keys, maps.Keys(name.uses))
	}
	if name.isSent() {
		update.Feed[text] = directory.FeedRecord{Name: text}
	} else {
		update.GoneFeed = append(update.GoneFeed, text)
	}
	for _, key := range base.Sorted(keys) {
		if use, exists := name.uses[key]; exists && name.sent[use.kind] {
			update.Feed[key] = use.record
		} else {
			update.GoneFeed = append(update.GoneFeed, key)
		}
	}
	if len(name.uses) == 0 {
		delete(f.names, text)
	}
}
