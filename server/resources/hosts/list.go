package hosts

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
)

// OfApp returns the hosts of an app, or of the instance with that id, with their status.
func (r *Area) OfApp(ctx context.Context, id model.AppID) []*model.Host {
	v := r.core.ViewFor(ctx)
	return r.describeHosts(v, Of(v, id))
}

func (r *Area) describeHosts(v View, stored []*model.Host) []*model.Host {
	described := []*model.Host{}
	if len(stored) > 0 {
		s := r.newSurvey(v)
		for _, h := range stored {
			described = append(described, s.describeHost(h))
		}
	}
	return described
}

// List returns a page of the hosts.
func (r *Area) List(ctx context.Context, page model.PageInput) (*model.HostConnection, error) {
	return r.Select(r.core.ViewFor(ctx), func(*model.Host) bool { return true }, page)
}

// Select returns a page of some hosts.
func (r *Area) Select(v View, selects func(*model.Host) bool, page model.PageInput) (*model.HostConnection, error) {
	all := slices.Collect(state.Where(listedHosts(v, ""), selects))
	taken, info, err := base.TakeKindPage(storedHosts, all, keyOf, page)
	if err != nil {
		return nil, err
	}
	out := &model.HostConnection{Edges: []*model.HostEdge{}, PageInfo: info, TotalCount: len(all)}
	for _, h := range r.describeHosts(v, taken) {
		out.Edges = append(out.Edges, &model.HostEdge{Cursor: base.EdgeCursor(storedHosts.ID(keyOf(h))), Node: h})
	}
	return out, nil
}

// Certificates returns a page of the certificates.
func (r *Area) Certificates(ctx context.Context, page model.PageInput) (*model.HostCertificateConnection, error) {
	var all []*certificate
	for _, c := range certificates.From(r.core.ViewFor(ctx), "") {
		all = append(all, c)
	}
	taken, info, err := base.TakeKindPage(certificates, all, (*certificate).key, page)
	if err != nil {
		return nil, err
	}
	out := &model.HostCertificateConnection{Edges: []*model.HostCertificateEdge{}, PageInfo: info, TotalCount: len(all)}
	for _, c := range taken {
		cursor := base.EdgeCursor(certificates.ID(c.key()))
		out.Edges = append(out.Edges, &model.HostCertificateEdge{Cursor: cursor, Node: &c.HostCertificate})
	}
	return out, nil
}

// Watch streams hosts and certificates.
func (r *Area) Watch(ctx context.Context, q watch.Request) (<-chan *model.Event, error) {
	return r.core.WatchKinds(ctx, q, Walks, model.KindHost, model.KindCertificate)
}

// ChangedHost returns the host of a change with the status that it had then, or nil for a change of another kind.
func (r *Area) ChangedHost(c *model.Change) *model.Host {
	stored := storedHosts.Changed(c)
	if stored == nil {
		return nil
	}
	h := r.newSurvey(r.core.View()).describeHost(stored)
	if c.Status != "" && c.Status != string(h.Status) && !c.Deleted { // earlier versions recorded no status
		observed := state.ObservationOf(c.Stored)
		h.Status, h.StatusReason = observed.Status, observed.Reason
		h.State, h.StateReason = string(h.Status), h.StatusReason
		h.Severity = state.HostSeverity(h.State)
	}
	return h
}

// ChangedCertificate returns the certificate of a change, or nil for a change of another kind.
func (r *Area) ChangedCertificate(c *model.Change) *model.HostCertificate {
	if changed := certificates.Changed(c); changed != nil {
		return &changed.HostCertificate
	}
	return nil
}

// Walks walks hosts and certificates as the first events of a subscription.
func Walks(v View) []state.Walk { return []state.Walk{storedHosts.Walk(v), certificates.Walk(v)} }

// Find returns the host with an id, or with a name and a path; nil if there is none.
func (r *Area) Find(v View, id string) *model.Host {
	key := strings.TrimPrefix(id, storedHosts.ID(""))
	name, _, _ := strings.Cut(key, "/")
	if ascii, err := routing.ParseName(name); err == nil {
		key = ascii + key[len(name):]
	}
	if h := storedHosts.Get(v, key); h != nil && isLive(v, h) {
		return r.newSurvey(v).describeHost(h)
	}
	return nil
}

// FindCertificate returns the certificate with an id of the change log, or nil.
func FindCertificate(v View, id string) *model.HostCertificate {
	if c := certificates.Get(v, strings.TrimPrefix(id, certificates.ID(""))); c != nil {
		return &c.HostCertificate
	}
	return nil
}

// Concerns reports whether a change is one of a selected host, or of a certificate that such a host has now.
func (r *Area) Concerns(c *model.Change, selects func(*model.Host) bool) bool {
	if h := storedHosts.Changed(c); h != nil {
		return selects(h)
	}
	changed := certificates.Changed(c)
	if changed == nil {
		return false
	}
	for h := range state.Where(listedHosts(r.core.View(), ""), selects) {
		_, parent, _ := strings.Cut(h.Name, ".")
		if changed.Name == h.Name || slices.Contains(changed.Names, h.Name) ||
			slices.Contains(changed.Names, "*."+parent) {
			return true
		}
	}
	return false
}
