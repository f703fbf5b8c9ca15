package discovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// dueServices are the services that a pass of the publish policy evaluates.
type dueServices = controller.Work[model.ServiceID]

// due adds the services that the changes of a pass affect. It also updates the index of their entries.
func (g *publishPolicy) due(v View, work dueServices) dueServices {
	if work.All || slices.ContainsFunc(work.Changes, isBrake) {
		clear(g.keys)
		for e := range v.Entries() {
			g.index(e)
		}
		return dueServices{All: true}
	}
	ids := work.Keys
	maps.Copy(ids, g.waiting)
	for _, c := range work.Changes {
		switch {
		case c.Entry != nil:
			g.index(c.Entry)
			for _, id := range OwningServices(c.Entry) {
				ids[id] = true
			}
		case c.Service != nil:
			ids[c.Service.ID] = true
		case c.Instance != nil:
			addServices(v, ids, c.Instance.ID)
		case c.Key != nil:
			for s := range state.ServicesRegisteredBy(v, c.Key.ID) {
				ids[s.ID] = true
			}
		case c.Release != nil:
			for _, s := range state.NodeServicesSharingNames(v, c.Release) {
				ids[s.ID] = true
			}
		case c.Node != nil:
			for i := range v.InstancesOn(c.Node.UID) {
				addServices(v, ids, i.ID)
			}
		}
	}
	if slices.ContainsFunc(work.Changes, func(c *model.Change) bool { return c.Node != nil }) {
		for s := range state.ExternalServices(v) {
			if s.External.NodeUID != "" { // its templates may read that node
				ids[s.ID] = true
			}
		}
	}
	for id := range ids {
		g.prune(v, id)
	}
	return dueServices{Keys: ids}
}

func isBrake(c *model.Change) bool { return c.Condition != nil && c.Condition.Name == model.Brake }

func addServices(v View, to map[model.ServiceID]bool, id model.InstanceID) {
	for _, s := range v.ServicesOf(id) {
		to[s.ID] = true
	}
}

// index adds an entry to the keys of its services.
func (g *publishPolicy) index(e *model.Entry) {
	for _, id := range OwningServices(e) {
		if !slices.Contains(g.keys[id], e.Key) {
			g.keys[id] = append(g.keys[id], e.Key)
		}
	}
}

// OwningServices returns the services among the owners of an entry.
func OwningServices(e *model.Entry) (ids []model.ServiceID) {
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
func (r *Area) entriesOfServices(
	v View, g *publishPolicy, services map[model.ServiceID]bool,
) map[string]*model.Entry {
	offers := map[model.ServiceID]offer{}
	owners := map[string][]model.ServiceID{}
	for id := range services {
		offers[id] = r.offerOfID(v, g, id)
		for k := range offers[id].entries {
			key := model.OwnEntryKey(&offers[id].entries[k])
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
			ids = append(ids, OwningServices(e)...)
		}
		slices.SortFunc(ids, compareServiceIDs)
		for _, id := range slices.Compact(ids) {
			if _, known := offers[id]; !known {
				offers[id] = r.offerOfID(v, g, id)
			}
			for _, entry := range offers[id].entries {
				if model.OwnEntryKey(&entry) == key {
					owned{v, state.Stamp(r.Opts.Now()), wanted}.add(entry, id, offers[id].status)
				}
			}
		}
	}
	return wanted
}

// offerOfID is offerOf for a service that may be gone.
func (r *Area) offerOfID(v View, g *publishPolicy, id model.ServiceID) offer {
	if s := v.Service(id); s != nil && registers(s) {
		return r.offerOf(v, g, s)
	}
	delete(g.well, id)
	delete(g.waiting, id)
	return offer{}
}

// compareServiceIDs orders services as a view does: by number.
func compareServiceIDs(a, b model.ServiceID) int {
	x, y := string(a), string(b)
	return cmp.Or(cmp.Compare(state.SequenceNumber(x), state.SequenceNumber(y)), strings.Compare(x, y))
}

// CompareEvaluations returns the entries that the publish policy would write now, after evaluating only the affected
// services and after evaluating all. Tests require them to be equal. The policy must not run meanwhile.
func (r *Area) CompareEvaluations(ctx context.Context) (affected, all map[string]*model.Entry) {
	g := r.policy.clone()
	work := g.queue.Take(ctx, r.Hub)
	v := r.View()
	affected = r.outdatedEntries(v, g, g.due(v, work))
	return affected, r.outdatedEntries(v, r.policy.clone(), dueServices{All: true})
}

func (g *publishPolicy) clone() *publishPolicy {
	c := newPublishPolicy()
	maps.Copy(c.well, g.well)
	maps.Copy(c.waiting, g.waiting)
	c.queue = g.queue.Clone()
	for id, keys := range g.keys {
		c.keys[id] = slices.Clone(keys)
	}
	return c
}
