package registry

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Servers are the servers of the cluster, of which this one leads.
type Servers interface {
	List() []*model.Server
	// Risks returns what could stop the servers, and since when there is a risk. The reason is empty if there is none.
	Risks() (reason string, since time.Time)
	// Leads returns false while another server may have taken over.
	Leads() bool
	// Remove removes a server. It calls before after its checks, and changes nothing if that fails.
	Remove(name string, before func() error) error
}

// ListServers returns the servers, sorted by name.
func (r *Registry) ListServers() []*model.Server {
	if r.Servers == nil {
		return []*model.Server{}
	}
	return r.Servers.List()
}

// RemoveServer removes a server. CONFLICT: the others could not go on without it.
func (r *Registry) RemoveServer(ctx context.Context, name string) (revision int64, err error) {
	if err := wholeCluster(ctx); err != nil {
		return 0, err
	}
	if r.Servers == nil {
		return 0, model.Errorf(model.NotFound, "there is no server %.80q: see muster server list", name)
	}
	p := model.PrincipalOf(ctx)
	p.Target = name
	// The audit comes first, because a leader that removes itself can write nothing afterwards. The feed may have
	// moved already, so the removal completes also if the caller stops waiting.
	ctx = context.WithoutCancel(ctx)
	err = r.Servers.Remove(name, func() (err error) {
		revision, err = r.mutate(model.WithPrincipal(ctx, p), func(View, *Writes) error { return nil })
		return err
	})
	return revision, err
}

// StartsWithin returns how many terms have begun in the last time, with this one.
func (r *Registry) StartsWithin(span time.Duration) (n int) {
	for _, start := range r.View().Meta().Lineage.Starts {
		if time.Since(time.UnixMicro(start.At)) < span {
			n++
		}
	}
	return n
}

// Leading returns UNAVAILABLE while another server may have taken over, so that the state here may be old.
func (r *Registry) Leading() error {
	if r.Servers != nil && !r.Servers.Leads() {
		return model.Errorf(model.Unavailable, "this server may no longer be the leader: try again")
	}
	return nil
}

// serversCondition returns SERVERS_AT_RISK, or nil.
func (r *Registry) serversCondition() *model.Condition {
	if r.Servers == nil {
		return nil
	}
	reason, since := r.Servers.Risks()
	if reason == "" {
		return nil
	}
	since = state.Stamp(since)
	return &model.Condition{Name: model.ServersAtRisk, Status: model.Holds, Reason: reason, Since: since}
}

// CheckServerToken returns FORBIDDEN unless a server may join with the caller's token. id identifies that server.
func (r *Registry) CheckServerToken(ctx context.Context, id string) error {
	_, _, err := serverToken(r.View(), model.PrincipalOf(ctx), id)
	return err
}

func serverToken(v View, p model.Principal, id string) (t *model.JoinToken, repeated bool, err error) {
	const create = "create one with muster token create --server"
	switch t = v.Token(p.Token); {
	case t == nil:
		err = model.Errorf(model.Unauthenticated, "the join token was revoked: "+create)
	case !t.Server:
		err = model.Errorf(model.Forbidden, "the join token %s is for agents, and remains unused: "+create, t.ID)
	case slices.ContainsFunc(t.Used, func(use model.TokenUse) bool { return use.Machine == id }):
		repeated = true
	case t.Left() == 0:
		err = model.Errorf(model.Forbidden, "the join token %s has been used by %s: "+create, t.ID, usersOf(t))
	}
	return t, repeated, err
}

// UseServerToken records that a server joins with the caller's token. A repeated call uses the token only once.
func (r *Registry) UseServerToken(ctx context.Context, name, id string) error {
	p := model.PrincipalOf(ctx)
	_, err := r.mutate(ctx, func(v View, w *Writes) error {
		t, repeated, err := serverToken(v, p, id)
		if err != nil || repeated {
			return err
		}
		next := t.Clone()
		next.Used = append(next.Used,
			model.TokenUse{NodeID: model.NodeID(name), Machine: id, At: state.Stamp(r.opts.Now()), Addr: p.Addr})
		w.Token(next, "used by the server "+name)
		return nil
	})
	return err
}
