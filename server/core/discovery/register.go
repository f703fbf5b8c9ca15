package discovery

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Register creates an entry, or changes an entry from an earlier call. FORBIDDEN: the entry is outside of the key's
// scope.
func (r *Area) Register(ctx context.Context, input model.RegisterInput) (*model.Entry, int64, error) {
	if err := input.Validate(); err != nil {
		return nil, 0, err
	}
	entry := input.Registration()
	if err := entry.Validate(); err != nil {
		return nil, 0, err
	}
	if err := checkMayRegister(ctx, &entry); err != nil {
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
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.Entry, error) {
		key := model.OwnEntryKey(&entry)
		before := v.Entry(key)
		registered := &model.Entry{
			Key:          key,
			Registration: entry,
			Own:          true,
			Origin:       v.Meta().ClusterUID,
			Owners:       []string{model.ManualOwner},
			Status:       model.EntryRegistered,
			RegisteredAt: state.Stamp(r.Opts.Now()),
		}
		if before != nil {
			registered.RegisteredAt = before.RegisteredAt
			for _, owner := range before.Owners {
				if owner != model.ManualOwner {
					registered.Owners = append(registered.Owners, owner)
				}
			}
			if sameEntry(before, registered) {
				return before, nil
			}
		}
		growth := state.ManualAnnotationBytes(registered) - state.ManualAnnotationBytes(before)
		if err := state.CheckAnnotationGrowth(v, growth); err != nil {
			return nil, err
		}
		w.Entry(registered, "registered by "+model.PrincipalOf(ctx).Name)
		return registered, nil
	})
}

// Deregister deletes an entry that was created by Register. CONFLICT: the entry belongs to a service.
func (r *Area) Deregister(ctx context.Context, input model.DeregisterInput) (*model.Entry, int64, error) {
	entry := model.Registration{
		Cluster:  input.Cluster,
		Protocol: input.Protocol,
		Service:  input.Service,
		Address:  input.Address,
		Port:     input.Port,
	}
	if err := entry.Validate(); err != nil {
		return nil, 0, err
	}
	if err := checkMayRegister(ctx, &entry); err != nil {
		return nil, 0, err
	}
	return r.MutateObject(ctx, func(v View, w *Writes) (*model.Entry, error) {
		stored := v.Entry(model.OwnEntryKey(&entry))
		switch {
		case stored == nil:
			return nil, model.Errorf(model.NotFound,
				"nothing is registered for %s: see the list of registrations", model.OwnEntryKey(&entry))
		case !slices.Contains(stored.Owners, model.ManualOwner):
			return nil, model.Errorf(model.Conflict,
				"%s is published by %s while that service is stable: stop or remove the service",
				stored.Key, stored.Owners[0])
		case len(stored.Owners) == 1:
			w.ForgetEntry(stored.Clone(), "deregistered by "+model.PrincipalOf(ctx).Name)
		default:
			next := stored.Clone()
			next.Owners = slices.DeleteFunc(next.Owners, func(owner string) bool { return owner == model.ManualOwner })
			w.Entry(next, "deregistered by "+model.PrincipalOf(ctx).Name)
			stored = next
		}
		return stored, nil
	})
}

// checkMayRegister returns FORBIDDEN for a REGISTRAR when the entry is outside of the key's scope. For other roles it
// refuses keys that are limited to some nodes, because the feed belongs to the whole cluster.
func checkMayRegister(ctx context.Context, entry *model.Registration) error {
	caller := model.PrincipalOf(ctx)
	if caller.Role != model.Registrar {
		return base.RequireAllNodes(ctx)
	}
	if !caller.Scope.HasCluster(entry.Cluster) || !caller.Scope.HasService(entry.Service) {
		return model.Errorf(model.Forbidden,
			"the key %s (%s) may not register the service %s in the cluster %s: the scope of the key excludes it",
			caller.Key, caller.Name, entry.Service, entry.Cluster)
	}
	return nil
}

// ManualEntries returns the entries of a service that Register has added too, and that therefore stay when it fails.
func (r *Area) ManualEntries(v View, service *model.Service) []model.Registration {
	return slices.DeleteFunc(r.entriesOf(v, service), func(entry model.Registration) bool {
		stored := v.Entry(model.OwnEntryKey(&entry))
		return stored == nil || !slices.Contains(stored.Owners, model.ManualOwner)
	})
}
