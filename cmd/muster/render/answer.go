package render

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// Answer has the registered entries at one moment.
type Answer struct {
	Entries  []*model.Entry // sorted by model.CompareEntries
	Complete bool           // entries of other publishers are current; otherwise they are as of AsOf
	AsOf     time.Time

	epoch    string  // of the server's change log, or of the stream; empty: unknown
	revision int64   // of that change log; 0: unknown
	holder   *holder // of the render that runs a template with this answer; nil: none
	// findRetired asks the source which saved entries are retired. The renderer sets it.
	findRetired func(saved results) map[string]bool

	hasExpired bool // some entries have expired and are kept, so no file is known to be up to date
}

// AnswerOf converts the result of a lookup.
func AnswerOf(found *client.Entries) *Answer {
	a := &Answer{Complete: found.Complete, AsOf: found.AsOf, Entries: make([]*model.Entry, 0, len(found.Entries))}
	for _, e := range found.Entries {
		a.Entries = append(a.Entries, entryOf(e))
	}
	slices.SortFunc(a.Entries, model.CompareEntries)
	return a
}

// Select returns the entries that match a filter. An empty field or * matches anything.
func (a *Answer) Select(f model.RegistrationFilter) ([]*model.Entry, error) {
	if err := f.Normalise(); err != nil {
		return nil, err
	}
	var found []*model.Entry
	for _, e := range a.Entries {
		if f.Matches(&e.Registration) {
			found = append(found, e)
		}
	}
	return found, nil
}

// SelectGuarded is the only lookup of a Content that lists many services. It returns the entries that match the filter
// and isWanted, and their count for the guard. After a refusal of the guard, it also returns the previous entries of
// the services that have shrunk too much.
func (a *Answer) SelectGuarded(
	filter model.RegistrationFilter, isWanted func(*model.Registration) bool,
) ([]*model.Entry, Calls, error) {
	found, err := a.Select(filter)
	if err != nil {
		return nil, nil, err
	}
	found = slices.DeleteFunc(found, func(entry *model.Entry) bool { return !isWanted(&entry.Registration) })
	calls := Calls{}
	calls.Note(filter, len(found))
	if a.holder != nil {
		found, err = a.holder.registrationsByService(filter, found)
	}
	return found, calls, err
}
