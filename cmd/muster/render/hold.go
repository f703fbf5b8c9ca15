package render

import (
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/model"
)

var errNoPreviousResult = errors.New("the previous result of the lookup is unknown")

// results has what the lookups of a template returned, by lookup.
type results struct {
	Services      map[string][]string      `json:"services,omitempty"`
	Registrations map[string][]model.Entry `json:"registrations,omitempty"`
}

// holder records the results of one run of a template. In the second attempt of a render, it also holds names and
// entries: it adds those that have left the feed to the results.
type holder struct {
	target   *Target
	previous state // of the present file; empty in the first attempt, which therefore holds nothing
	answer   *Answer
	retired  map[string]bool // see Renderer.findRetired

	next     results
	checked  map[string]checkedCounts // by lookup
	exempt   Calls                    // the previous counts of the lookups that trip the guard
	held     map[string]bool          // names and lookups, for messages
	accepted []string                 // lookups that trip the guard only because of retired entries

	hasRetired, hasLost bool // a lookup trips the guard because of retired entries, or for another reason

	guardedNames map[string]bool // names that have left a list of services that trips the guard
	endpoints    map[string]bool // endpoints and sockets of all entries of the answer; filled at first use

	// steps counts the entries and list items that the template's functions have read. Tests check that it grows
	// linearly with the number of entries.
	steps int
}

func newHolder(target *Target, previous state, answer *Answer) *holder {
	return &holder{
		target:       target,
		previous:     previous,
		answer:       answer,
		next:         results{Services: map[string][]string{}, Registrations: map[string][]model.Entry{}},
		checked:      map[string]checkedCounts{},
		exempt:       Calls{},
		held:         map[string]bool{},
		guardedNames: map[string]bool{},
	}
}

// exemptFromGuard reports whether a lookup trips the guard. If so, it keeps its previous count, which lets this attempt
// pass the guard, and makes the next render trip it again.
func (h *holder) exemptFromGuard(call string, found []*model.Entry) bool {
	h.checked[call] = h.answer.countChecked(found)
	before, known := h.previous.Entries[call]
	expected := h.target.expectedCount(call, h.previous, state{Checked: h.checked, Epoch: h.answer.epoch})
	if !known || h.target.guardLookup(call, Calls{call: expected}, len(found)) == nil {
		return false
	}
	h.exempt[call] = before
	return true
}

// services returns the sorted names of a lookup's entries, with its previous names.
func (h *holder) services(filter model.RegistrationFilter, found []*model.Entry) ([]string, error) {
	call := callOf(filter)
	previous, known := h.previous.Results.Services[call]
	tripsGuard := h.exemptFromGuard(call, found)
	if tripsGuard && !known {
		return nil, errNoPreviousResult
	}
	names := map[string]bool{}
	for _, entry := range found {
		names[entry.Service] = true
	}
	for _, name := range previous {
		if names[name] {
			continue
		}
		names[name] = true
		h.held["the name "+name] = true
		if tripsGuard && !h.target.AllowEmpty {
			h.guardedNames[name] = true
		}
	}
	sorted := slices.Sorted(maps.Keys(names))
	h.next.Services[call] = slices.Clone(sorted) // a template can change its list
	return sorted, nil
}

// registrations returns the result of a lookup that has found these entries. If it trips the guard, its previous entries
// are added.
func (h *holder) registrations(query lookup, found []*model.Entry) ([]*model.Entry, error) {
	call, key := callOf(query.filter), query.key()
	// An optional lookup has no guard. It is held only if its service has left a guarded list of services.
	tripsGuard := h.guardedNames[query.filter.Service]
	if !query.optional {
		tripsGuard = h.exemptFromGuard(call, found)
	}
	if query.preferred { // before entries are held, which must not outrank those that work
		found = model.PreferredEntries(found)
	}
	if !tripsGuard {
		h.record(key, found)
		return found, nil
	}
	previous, known := h.previous.Results.Registrations[key]
	if !known {
		return nil, errNoPreviousResult
	}
	if h.noteDepartures(previous, found) && len(found) > 0 {
		return h.accept(call, key, found), nil
	}
	remaining, gone := h.splitPrevious(call, previous, found)
	retired := slices.IndexFunc(previous, h.isRetired)
	switch {
	case len(gone) > 0:
		h.held["the previous entries of "+call] = true
	case len(found) == 0 && retired >= 0:
		gone = []*model.Entry{placeholderFor(previous[retired])}
		if query.optional { // the record tells the next render why the name is empty
			h.record(key, gone)
			return nil, nil
		}
		h.held["the placeholder "+socketOf(gone[0])+" for "+call] = true
	}
	h.record(key, slices.Concat(remaining, gone)) // without new entries, which would pile up with each restart
	return slices.SortedFunc(slices.Values(slices.Concat(found, gone)), model.CompareEntries), nil
}

// registrationsByService is registrations for a lookup of many services. If it trips the guard, only the services that
// have shrunk too much themselves get their previous entries.
func (h *holder) registrationsByService(filter model.RegistrationFilter, found []*model.Entry) ([]*model.Entry, error) {
	call := callOf(filter)
	if !h.exemptFromGuard(call, found) {
		h.record(call, found)
		return found, nil
	}
	saved, known := h.previous.Results.Registrations[call]
	if !known {
		return nil, errNoPreviousResult
	}
	if h.noteDepartures(saved, found) {
		return h.accept(call, call, found), nil
	}
	previous, next := map[string][]model.Entry{}, map[string][]*model.Entry{}
	for _, entry := range saved {
		previous[serviceOf(&entry)] = append(previous[serviceOf(&entry)], entry)
	}
	for _, entry := range found {
		next[serviceOf(entry)] = append(next[serviceOf(entry)], entry)
	}
	for service, before := range previous {
		if count := len(next[service]); count > 0 && !h.target.shrinksTooMuch(len(before), count) {
			continue
		}
		remaining, gone := h.splitPrevious(call, before, next[service])
		if len(gone) > 0 {
			next[service] = slices.Concat(remaining, gone)
			found = append(found, gone...)
			h.held["the previous entries of "+service] = true
		}
	}
	var recorded []*model.Entry
	for _, service := range slices.Sorted(maps.Keys(next)) {
		recorded = append(recorded, next[service]...)
	}
	h.record(call, recorded)
	slices.SortFunc(found, model.CompareEntries)
	return found, nil
}

func serviceOf(entry *model.Entry) string {
	return entry.Cluster + "/" + entry.Protocol + "/" + entry.Service
}

// splitPrevious returns the previous entries that a lookup still finds, and those that have left the feed. An entry
// that exists but no longer matches, such as a demoted primary, is in neither list. Neither is one whose port another
// service has now, one that is retired, or one that this cluster has withdrawn from a name with other entries.
func (h *holder) splitPrevious(
	call string, previous []model.Entry, found []*model.Entry,
) (remaining, gone []*model.Entry) {
	isTrusted := h.target.trustsWithdrawals(h.previous, h.answer.epoch) && h.previous.Checked[call] != nil
	current, served := map[string]*model.Entry{}, map[string]bool{}
	for _, entry := range found {
		served[serviceOf(entry)] = true
		current[endpointOf(entry)] = entry
	}
	for _, entry := range previous {
		endpoint := endpointOf(&entry)
		hasSuccessor := h.answer.isChecked(&entry) && served[serviceOf(&entry)] && isTrusted
		isWithdrawn := hasSuccessor || h.isRetired(entry)
		if current[endpoint] != nil {
			remaining = append(remaining, current[endpoint])
		} else if !isWithdrawn && !h.isRegistered(endpoint) && !h.isRegistered(socketOf(&entry)) {
			gone = append(gone, &entry)
		}
	}
	return remaining, gone
}

func (h *holder) isRegistered(endpoint string) bool {
	if h.endpoints == nil {
		h.endpoints = map[string]bool{}
		for _, entry := range h.answer.Entries {
			h.steps++
			h.endpoints[endpointOf(entry)] = true
			h.endpoints[socketOf(entry)] = true
		}
	}
	return h.endpoints[endpoint]
}

func (h *holder) record(key string, entries []*model.Entry) {
	saved := make([]model.Entry, len(entries))
	for i, entry := range entries {
		saved[i] = *entry
	}
	h.next.Registrations[key] = saved
}

// endpointOf identifies an entry, whoever publishes it.
func endpointOf(entry *model.Entry) string { return model.OwnEntryKey(&entry.Registration) }

// socketOf identifies the address and port of an entry, whatever its service. Without a port, it is endpointOf.
func socketOf(entry *model.Entry) string {
	if entry.Port == nil {
		return endpointOf(entry)
	}
	return net.JoinHostPort(entry.Address, strconv.Itoa(*entry.Port))
}
