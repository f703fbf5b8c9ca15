package registry

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// dueServices are the services that a pass of the publish policy evaluates.
type dueServices struct {
	all bool
	ids map[model.ServiceID]bool // empty for all
}

// due returns the services to evaluate after some changes. It also updates the index of their entries. known is false
// if there may be more changes.
func (g *publishPolicy) due(v View, changes []*model.Change, known bool) dueServices {
	again := g.again
	g.again = dueServices{}
	if again.all || !known || time.Since(g.full) >= fullEvery || slices.ContainsFunc(changes, isBrake) {
		g.full = time.Now()
		clear(g.keys)
		for e := range v.Entries() {
			g.index(e)
		}
		return dueServices{all: true}
	}
	ids := map[model.ServiceID]bool{}
	maps.Copy(ids, g.waiting)
	maps.Copy(ids, again.ids)
	for _, c := range changes {
		switch {
		case c.Entry != nil:
			g.index(c.Entry)
			for _, id := range owningServices(c.Entry) {
				ids[id] = true
			}
		case c.Service != nil:
			ids[c.Service.ID] = true
		case c.Instance != nil:
			addServices(v, ids, c.Instance.ID)
		case c.Node != nil:
			for i := range v.InstancesOn(c.Node.UID) {
				addServices(v, ids, i.ID)
			}
		}
	}
	for id := range ids {
		g.prune(v, id)
	}
	return dueServices{ids: ids}
}

func isBrake(c *model.Change) bool { return c.Condition != nil && c.Condition.Name == model.Brake }

func addServices(v View, to map[model.ServiceID]bool, id model.InstanceID) {
	for _, s := range v.ServicesOf(id) {
		to[s.ID] = true
	}
}

// index adds an entry to the keys of its services.
func (g *publishPolicy) index(e *model.Entry) {
	for _, id := range owningServices(e) {
		if !slices.Contains(g.keys[id], e.Key) {
			g.keys[id] = append(g.keys[id], e.Key)
		}
	}
}

// owningServices returns the services among the owners of an entry.
func owningServices(e *model.Entry) (ids []model.ServiceID) {
	for _, owner := range e.Owners {
		if owner != model.ManualOwner {
			ids = append(ids, model.ServiceID(owner))
		}
	}
	return ids
}

// prune removes the keys of entries that a service no longer has.
func (g *publishPolicy) prune(v View, id model.ServiceID) {
	keys := slices.DeleteFunc(g.keys[id], func(key string) bool {
		e := v.Entry(key)
		return e == nil || !slices.Contains(e.Owners, string(id))
	})
	if g.keys[id] = keys; len(keys) == 0 {
		delete(g.keys, id)
	}
}

// entriesOfServices returns the entries that some services have or should have, by key and with all of their owners.
// Those that should not exist are nil. For these entries, the result is that of allEntries.
func (r *Registry) entriesOfServices(
	v View, g *publishPolicy, services map[model.ServiceID]bool,
) map[string]*model.Entry {
	claims := map[model.ServiceID]claim{}
	owners := map[string][]model.ServiceID{}
	for id := range services {
		claims[id] = r.claimOfID(v, g, id)
		for k := range claims[id].entries {
			key := model.OwnEntryKey(&claims[id].entries[k])
			owners[key] = append(owners[key], id)
		}
		for _, key := range g.keys[id] {
			owners[key] = append(owners[key], id)
		}
	}
	wanted := make(map[string]*model.Entry, len(owners))
	for key, ids := range owners {
		wanted[key] = nil
		if e := v.Entry(key); e != nil {
			wanted[key] = manualEntry(e)
			ids = append(ids, owningServices(e)...)
		}
		slices.SortFunc(ids, compareServiceIDs)
		for _, id := range slices.Compact(ids) {
			if _, known := claims[id]; !known {
				claims[id] = r.claimOfID(v, g, id)
			}
			for _, entry := range claims[id].entries {
				if model.OwnEntryKey(&entry) == key {
					owned{v, state.Stamp(r.opts.Now()), wanted}.add(entry, id, claims[id].status)
				}
			}
		}
	}
	return wanted
}

// claimOfID is claimOf for a service that may be gone.
func (r *Registry) claimOfID(v View, g *publishPolicy, id model.ServiceID) claim {
	if s := v.Service(id); s != nil && registers(s) {
		return r.claimOf(v, g, s)
	}
	delete(g.well, id)
	delete(g.waiting, id)
	return claim{}
}

// compareServiceIDs orders services as a view does: by number.
func compareServiceIDs(a, b model.ServiceID) int {
	x, y := string(a), string(b)
	return cmp.Or(cmp.Compare(state.SequenceNumber(x), state.SequenceNumber(y)), strings.Compare(x, y))
}
