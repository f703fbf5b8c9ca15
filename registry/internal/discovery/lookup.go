package discovery

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// Registrations returns the entries that match the filter, own and foreign. It reads only memory. With preferred, it
// returns only the entries of the best available priority that are not stale, or all entries if all are stale. If other
// publishers have an entry that is also an own one, only the own one is returned.
func (r *Area) Registrations(f model.RegistrationFilter, preferred bool) (*model.Registrations, error) {
	return r.lookUp(r.View(), f, preferred, nil)
}

// RegistrationsWithLabelTargets is Registrations with the scrape targets that the labels of apps ask for.
func (r *Area) RegistrationsWithLabelTargets(f model.RegistrationFilter, preferred bool) (*model.Registrations, error) {
	v := r.View()
	return r.lookUp(v, f, preferred, r.labelEntries(v))
}

func (r *Area) lookUp(
	v View, f model.RegistrationFilter, preferred bool, derived map[string]*model.Entry,
) (*model.Registrations, error) {
	if err := f.Normalise(); err != nil {
		return nil, err
	}
	// Annotations are compared last, or a foreign duplicate would stand in for an own entry that does not match.
	byNames := f
	byNames.Annotations = nil
	all := v.Entries()
	if f.Service != "" {
		all = v.EntriesNamed(f.Service)
	}
	entries := []*model.Entry{}
	for e := range all {
		if byNames.Matches(&e.Registration) {
			entries = append(entries, e)
		}
	}
	for _, e := range derived {
		entries = append(entries, e)
	}
	entries = model.DistinctEntries(sortEntries(entries))
	entries = slices.DeleteFunc(entries, func(e *model.Entry) bool { return !f.Matches(&e.Registration) })
	if preferred {
		entries = model.PreferredEntries(entries)
	}
	out := &model.Registrations{Entries: entries, Revision: v.Head().Revision}
	out.Complete, out.AsOf = r.FeedState.status(r.Opts.Now())
	if r.Feed == nil {
		out.Complete, out.AsOf = true, r.Opts.Now()
	}
	return out, nil
}

// WatchRegistrations streams entries that are registered, changed or removed. Refreshes are not events.
func (r *Area) WatchRegistrations(
	ctx context.Context, f model.RegistrationFilter, q watch.Request,
) (<-chan *model.Event, error) {
	if err := f.Normalise(); err != nil {
		return nil, err
	}
	return r.Hub.Serve(ctx, watch.Spec{
		Match: func(c *model.Change) (bool, bool) { return matchEntry(&f, c) },
		Snapshot: r.ScopedSnapshot(state.ScopeOf(ctx), func(v View) []state.Walk {
			return []state.Walk{v.WalkEntries(f)}
		}),
	}, q)
}

// matchEntry also delivers the change with which an entry stops matching the filter.
func matchEntry(filter *model.RegistrationFilter, change *model.Change) (deliver, left bool) {
	if change.Kind != model.KindRegistration {
		return false, false
	}
	if filter.Matches(&change.Entry.Registration) {
		return true, change.Deleted
	}
	if change.Previous == nil || change.Previous.Annotations == nil {
		return false, false
	}
	before := change.Entry.Registration
	before.Annotations = *change.Previous.Annotations
	return filter.Matches(&before), true
}

// Register creates an entry, or changes an entry from an earlier call. FORBIDDEN: the entry is outside of the key's
// scope.
func (r *Area) Register(ctx context.Context, in model.RegisterInput) (*model.Entry, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	entry := in.Registration()
	if err := entry.Validate(); err != nil {
		return nil, 0, err
	}
	if err := mayRegister(ctx, &entry); err != nil {
		return nil, 0, err
	}
	if r.Feed != nil {
		if err := r.Feed.CheckTTL("ttl", entry.TTL); err != nil {
			return nil, 0, err
		}
	}
	if len(entry.Annotations) == 0 {
		entry.Annotations = r.noAnnotations
	}
	var out *model.Entry
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		key := model.OwnEntryKey(&entry)
		before := v.Entry(key)
		out = &model.Entry{
			Key: key, Registration: entry, Own: true, Origin: v.Meta().ClusterUID, Owners: []string{model.ManualOwner},
			Status: model.EntryRegistered, RegisteredAt: state.Stamp(r.Opts.Now()),
		}
		if before != nil {
			out.RegisteredAt = before.RegisteredAt
			for _, owner := range before.Owners {
				if owner != model.ManualOwner {
					out.Owners = append(out.Owners, owner)
				}
			}
			if sameEntry(before, out) {
				out = before
				return nil
			}
		}
		w.Entry(out, "registered by "+model.PrincipalOf(ctx).Name)
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// Deregister deletes an entry that was created by Register. CONFLICT: the entry belongs to a service.
func (r *Area) Deregister(ctx context.Context, in model.DeregisterInput) (*model.Entry, int64, error) {
	entry := model.Registration{
		Cluster:  in.Cluster,
		Protocol: in.Protocol,
		Service:  in.Service,
		Address:  in.Address,
		Port:     in.Port,
	}
	if err := entry.Validate(); err != nil {
		return nil, 0, err
	}
	if err := mayRegister(ctx, &entry); err != nil {
		return nil, 0, err
	}
	var out *model.Entry
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		out = v.Entry(model.OwnEntryKey(&entry))
		switch {
		case out == nil:
			return model.Errorf(model.NotFound,
				"nothing is registered for %s: see the list of registrations", model.OwnEntryKey(&entry))
		case !slices.Contains(out.Owners, model.ManualOwner):
			return model.Errorf(model.Conflict,
				"%s is published by %s while that service is stable: stop or remove the service",
				out.Key, out.Owners[0])
		case len(out.Owners) == 1:
			w.ForgetEntry(out.Clone(), "deregistered by "+model.PrincipalOf(ctx).Name)
		default:
			next := out.Clone()
			next.Owners = slices.DeleteFunc(next.Owners, func(owner string) bool { return owner == model.ManualOwner })
			w.Entry(next, "deregistered by "+model.PrincipalOf(ctx).Name)
			out = next
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// mayRegister returns FORBIDDEN for a REGISTRAR when the entry is outside of the key's scope. For other roles it
// refuses keys that are limited to some nodes, because the feed belongs to the whole cluster.
func mayRegister(ctx context.Context, e *model.Registration) error {
	p := model.PrincipalOf(ctx)
	if p.Role != model.Registrar {
		return core.RequireAllNodes(ctx)
	}
	if !p.Scope.HasCluster(e.Cluster) || !p.Scope.HasService(e.Service) {
		return model.Errorf(model.Forbidden,
			"the key %s (%s) may not register the service %s in the cluster %s: the scope of the key excludes it",
			p.Key, p.Name, e.Service, e.Cluster)
	}
	return nil
}

// Withheld is an entry that is not published because its service is not stable.
type Withheld struct {
	*model.Registration
	Health model.ServiceHealth
}

// Withheld returns the entries of services that should run but are not stable, and therefore not in the feed. It
// includes their label targets.
func (r *Area) Withheld(f model.RegistrationFilter) ([]Withheld, error) {
	if err := f.Normalise(); err != nil {
		return nil, err
	}
	v := r.View()
	out := r.withheldLabelTargets(v, f)
	for s := range v.Services() {
		if len(s.RegisterWhenStable) == 0 || s.Gone() || s.Desired != model.WantRunning || v.HasEntries(s.ID) {
			continue
		}
		if state.IsInMaintenance(s) {
			continue
		}
		for _, entry := range r.entriesOf(v, s) {
			if f.Matches(&entry) && v.Entry(model.OwnEntryKey(&entry)) == nil {
				out = append(out, Withheld{&entry, fleet.HealthOf(v, s).Health})
			}
		}
	}
	return out, nil
}
