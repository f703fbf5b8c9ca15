package catalog

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// visitActiveSettings visits the settings with which something runs or may start, with the name of its app or service.
func visitActiveSettings(v View, visit func(user string, settings *model.Runtime)) {
	for release := range allReleases(v) {
		if a := v.App(release.AppID); a != nil {
			if release.Number == a.TargetRelease || release.Number == a.CurrentRelease {
				visit(core.AppPath(a), &release.Spec.Runtime)
			}
		}
	}
	visitJobSecrets(v, visit)
	for s := range v.Services() {
		if s.Gone() || len(s.Runtime.SecretMounts()) == 0 {
			continue
		}
		user := string(s.ID)
		if s.Replica != nil && v.App(s.Replica.AppID) != nil {
			user = core.AppPath(v.App(s.Replica.AppID))
		}
		visit(user, &s.Runtime)
	}
}

// secretUsers has the ids of the values in use, by secret and user.
type secretUsers map[string]map[string][]string

func findSecretUsers(v View) secretUsers {
	users := secretUsers{}
	visitActiveSettings(v, func(user string, settings *model.Runtime) {
		for _, m := range settings.SecretMounts() {
			if value := core.SecretValues.Get(v, m.ID); value != nil {
				if users[value.Secret] == nil {
					users[value.Secret] = map[string][]string{}
				}
				users[value.Secret][user] = append(users[value.Secret][user], m.ID)
			}
		}
	})
	return users
}

func (u secretUsers) describe(s *namedSecret) *model.Secret {
	if s == nil {
		return nil
	}
	out, ids := s.Secret, u[s.key()]
	out.Users = append([]string{}, slices.Sorted(maps.Keys(ids))...)
	out.Outdated = slices.DeleteFunc(slices.Clone(out.Users), func(user string) bool {
		return !slices.ContainsFunc(ids[user], func(id string) bool { return id != s.ValueID })
	})
	return &out
}

// DescribeSecret returns the secret [PROJECT/]NAME with its users, or nil.
func DescribeSecret(v View, name string) *model.Secret {
	return findSecretUsers(v).describe(secrets.Get(v, secretKey("", name)))
}

// Secrets returns a page of the secrets.
func (r *Area) Secrets(ctx context.Context, page model.PageInput) (*model.SecretConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := core.ParseLongCursor(page.After, secrets.ID(""))
	if err != nil {
		return nil, err
	}
	v := r.ViewFor(ctx)
	out := &model.SecretConnection{Edges: []*model.SecretEdge{}}
	var rest []*namedSecret
	for key, s := range secrets.From(v, "") {
		out.TotalCount++
		if key > after {
			rest = append(rest, s)
		}
	}
	id := func(s *namedSecret) string { return secrets.ID(s.key()) }
	rest, out.PageInfo = core.TakePage(slices.Values(rest), limit, after, id)
	users := findSecretUsers(v)
	for _, s := range rest {
		out.Edges = append(out.Edges, &model.SecretEdge{Cursor: core.EdgeCursor(id(s)), Node: users.describe(s)})
	}
	return out, nil
}

// WatchSecrets streams the secrets.
func (r *Area) WatchSecrets(ctx context.Context, q watch.Request) (<-chan *model.Event, error) {
	scope := state.ScopeOf(ctx)
	match := func(c *model.Change) (bool, bool) { return c.Kind == model.KindSecret, c.Deleted }
	present := func(v View) []state.Walk { return []state.Walk{secrets.Walk(v)} }
	spec := watch.Spec{Match: r.ScopedMatch(scope, match), Snapshot: r.ScopedSnapshot(scope, present)}
	return r.Hub.Serve(ctx, spec, q)
}

// ChangedSecret returns the secret of a change with its present users, or nil for a change of another kind.
func (r *Area) ChangedSecret(c *model.Change) *model.Secret {
	if s := secrets.Changed(c); s != nil {
		return findSecretUsers(r.View()).describe(s)
	}
	return nil
}
