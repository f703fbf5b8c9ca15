package render

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// retirementSource is a Source that knows which services are retired: stopped, removed or put into maintenance on
// purpose. Their entries are never held, because they must get no requests, and another program can get their addresses.
type retirementSource interface {
	RetiredServices(ctx context.Context, ids []string) ([]string, error)
}

var _ retirementSource = (*client.Client)(nil)

// maxIDsInQuery keeps a request below the server's limit on its size.
const maxIDsInQuery = 1000

// The placeholder takes the place of the last retired entry, because nginx refuses an upstream without a server. Its
// port is that of the obsolete discard service, so connections are refused.
const (
	placeholderAddress = "127.0.0.1"
	placeholderPort    = 9
	placeholderOwner   = "placeholder"
)

// findRetired returns what is retired among a file's saved entries: the ids of services if the source is a server, and
// the keys of entries if it is the stream, which knows no services.
func (r *Renderer) findRetired(ctx context.Context, saved results, present []*model.Entry) map[string]bool {
	if stream, ok := r.source.(StreamSource); ok {
		return r.retiredKeys(ctx, stream, departedEntries(saved, present))
	}
	return r.retiredOwners(ctx, saved)
}

// departedEntries returns the saved entries that have left the feed, each of them once.
func departedEntries(saved results, present []*model.Entry) []*model.Entry {
	departed := map[string]*model.Entry{}
	for _, entries := range saved.Registrations {
		for _, entry := range entries {
			departed[entry.Key] = &entry
		}
	}
	for _, entry := range present {
		delete(departed, entry.Key)
	}
	return slices.Collect(maps.Values(departed))
}

// retiredKeys returns the keys of the retired ones among some entries. Without an answer, none counts as retired.
func (r *Renderer) retiredKeys(ctx context.Context, stream StreamSource, entries []*model.Entry) map[string]bool {
	found, err := stream.RetiredEntries(ctx, entries)
	if err != nil {
		r.opts.Log.Debug("the stream does not say which entries were withdrawn on purpose", "err", err)
	}
	retired := map[string]bool{}
	for _, entry := range found {
		retired[entry.Key] = true
	}
	return retired
}

// retiredOwners returns the retired ones among the services of a file's entries. Without an answer of the server, as
// from an older version, none counts as retired.
func (r *Renderer) retiredOwners(ctx context.Context, saved results) map[string]bool {
	server, ok := r.source.(retirementSource)
	if !ok {
		return nil
	}
	owners, retired := map[string]bool{}, map[string]bool{}
	for _, entries := range saved.Registrations {
		for _, entry := range entries {
			for _, owner := range entry.Owners {
				owners[owner] = true
			}
		}
	}
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(owners)), maxIDsInQuery) {
		found, err := server.RetiredServices(ctx, ids)
		if err != nil {
			r.opts.Log.Debug("the server does not say which services were stopped or removed", "err", err)
			break
		}
		for _, id := range found {
			retired[id] = true
		}
	}
	return retired
}

// isRetired reports whether an entry is a placeholder, is retired itself, or has only retired owners.
func (h *holder) isRetired(entry model.Entry) bool {
	if h.retired[entry.Key] {
		return true
	}
	isActive := func(owner string) bool {
		if owner == model.ManualOwner {
			return !h.hasServerHad(entry) || h.isRegistered(endpointOf(&entry))
		}
		return owner != placeholderOwner && !h.retired[owner]
	}
	return len(entry.Owners) > 0 && !slices.ContainsFunc(entry.Owners, isActive)
}

// hasServerHad reports whether the server's history includes a previous entry. The server then lacks a manual entry only
// because that was deregistered, whereas a restored server may just not know the entry.
func (h *holder) hasServerHad(entry model.Entry) bool {
	holdsEntriesOfOtherEpoch := len(h.previous.Checked) < len(h.previous.Entries)
	if !entry.Own || h.answer.epoch == "" || h.answer.epoch != h.previous.Epoch || holdsEntriesOfOtherEpoch {
		return false
	}
	return entry.Revision <= h.answer.revision // a database that was copied back keeps its epoch at first
}

// noteDepartures records whether a lookup that trips the guard has lost retired entries, and no others.
func (h *holder) noteDepartures(previous []model.Entry, found []*model.Entry) (isDeliberate bool) {
	remains := map[string]bool{}
	for _, entry := range found {
		remains[endpointOf(entry)] = true
	}
	left := slices.DeleteFunc(slices.Clone(previous), func(e model.Entry) bool { return remains[endpointOf(&e)] })
	isDeliberate = len(left) > 0 && !slices.ContainsFunc(left, func(e model.Entry) bool { return !h.isRetired(e) })
	h.hasRetired = h.hasRetired || isDeliberate
	h.hasLost = h.hasLost || !isDeliberate
	return isDeliberate
}

// accept makes the entries of a lookup that trips the guard its new result, with which the next render compares.
func (h *holder) accept(call, key string, found []*model.Entry) []*model.Entry {
	delete(h.exempt, call)
	h.accepted = append(h.accepted, call)
	h.record(key, found)
	return found
}

// placeholderFor returns an entry that leads nowhere, with the name and the annotations of a retired one.
func placeholderFor(retired model.Entry) *model.Entry {
	retired.Address, retired.Port, retired.Owners = placeholderAddress, new(placeholderPort), []string{placeholderOwner}
	retired.Key = endpointOf(&retired)
	return &retired
}
