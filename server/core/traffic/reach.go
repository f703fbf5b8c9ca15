package traffic

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// maxHostBytes is the length of the longest domain name.
const maxHostBytes = 254

// path has the facts of the directory about a connection. Nodes are asked only about addresses that it has.
type path struct {
	area *Area
	view View

	from *directory.Member
	host string
	port int

	answer    directory.Answer
	receiver  *directory.Member // nil: there is none
	elsewhere *directory.App    // has the name, but the caller cannot resolve it; may be nil
	listener  *model.Link       // found together with the route
	feed      *feedTarget       // nil: the host is no name of the discovery feed
}

// Reach follows a TCP connection from an app, a service or an instance to HOST[:PORT], up to the first broken link.
// NOT_FOUND: there is no such caller; CONFLICT: it does not run.
func (r *Area) Reach(ctx context.Context, from, to string) (*model.Reach, error) {
	p := &path{area: r, view: r.core.View()}
	if err := cmp.Or(base.RequireAllNodes(ctx), model.CheckID("from", from)); err != nil {
		return nil, err
	}
	if err := p.parseTarget(to); err != nil {
		return nil, err
	}
	var err error
	if p.from, err = findCaller(p.view, from); err != nil {
		return nil, err
	}
	r.stream.mu.Lock()
	p.lookUpTarget(&r.stream.directory)
	r.stream.mu.Unlock()
	if p.receiver != nil && p.port == 0 {
		return nil, model.InvalidField("to", "%s has no port of its own; give one, as in %[1]s:80", p.host)
	}
	out := &model.Reach{}
	steps := []func(context.Context) *model.Link{p.examineName, p.examineFilter, p.examineRoute, p.examineListener}
	if p.feed != nil {
		steps = []func(context.Context) *model.Link{p.examineFeedName, p.examineFeedRoute}
	}
	for _, examine := range steps {
		link := examine(ctx)
		out.Links = append(out.Links, link)
		switch link.Status {
		case model.LinkBroken:
			out.Summary = fmt.Sprintf("%s does not reach %s", from, to)
			return out, nil
		case model.LinkUnknown:
			out.Summary = fmt.Sprintf("it is unknown whether %s reaches %s", from, to)
			return out, nil
		}
	}
	out.Reachable = true
	out.Summary = fmt.Sprintf("%s reaches %s", from, to)
	return out, nil
}

func (p *path) parseTarget(to string) error {
	host, digits, hasPort := strings.Cut(strings.ToLower(to), ":")
	port, err := strconv.ParseUint(digits, 10, 16)
	isName := host != "" && len(host) <= maxHostBytes &&
		strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789_.-") == ""
	if !isName || hasPort && (err != nil || port == 0) {
		return model.InvalidField("to",
			"%.80q is not a name and a TCP port; use the form db:5432 or db.shop.internal:5432", to)
	}
	p.host = strings.TrimSuffix(host, ".")
	p.port = int(port)
	return nil
}

// findCaller returns the newest running instance of an app, a service or an instance.
func findCaller(v View, given string) (*directory.Member, error) {
	id, err := base.ResolveLoggedID(v, given)
	if err != nil {
		return nil, err
	}
	var candidates []model.InstanceID
	if o := v.Owner(model.OwnerID(id)); o != nil {
		for s := range v.ReplicasOf(o.ID) {
			candidates = append(candidates, s.InstanceID)
		}
	} else if s := v.Service(model.ServiceID(id)); s != nil {
		if err := base.RequireInstance(s, "connect from it"); err != nil {
			return nil, err
		}
		candidates = append(candidates, s.InstanceID)
	} else if i := v.Instance(model.InstanceID(id)); i != nil {
		candidates = append(candidates, i.ID)
	} else {
		return nil, model.Errorf(model.NotFound, "there is no app, service or instance %q: see muster app list", given)
	}
	for _, id := range slices.Backward(candidates) {
		i := v.AnyInstance(id)
		if m, _ := memberRecord(v, i); m != nil && i.Status == model.Running {
			return m, nil
		}
	}
	return nil, model.Errorf(model.Conflict, "%s has no running instance to connect from: see muster why %s", given, id)
}

func (p *path) lookUpTarget(d *directory.Directory) {
	if addr, err := netip.ParseAddr(p.host); err == nil {
		p.answer = directory.Answer{Found: d.NameOf(addr) != "", Addresses: []netip.Addr{addr}, App: d.AppAt(addr)}
	} else {
		p.answer = d.Lookup(p.from, p.host)
	}
	p.feed = p.findFeedTarget(d)
	if !p.answer.Found {
		p.elsewhere = appNamed(d, p.host, p.from.Project)
		return
	}
	if len(p.answer.Addresses) == 0 {
		return
	}
	p.receiver = d.MemberAt(p.answer.Addresses[0])
	if a := d.AppAt(p.answer.Addresses[0]); a != nil {
		for _, m := range d.Backends(a.ID) {
			if p.receiver == nil || p.receiver.Node == p.from.Node { // more can go wrong between nodes
				p.receiver = m
			}
		}
	}
	if p.receiver == nil {
		return
	}
	p.port = cmp.Or(p.port, p.receiver.Port)
	for _, n := range p.receiver.Names {
		if strings.HasPrefix(p.host+".", n.Name+".") {
			p.port = cmp.Or(p.port, n.Port)
		}
	}
}

// appNamed returns the app that a host probably means, if possible in the given project, or nil.
func appNamed(d *directory.Directory, host, project string) (found *directory.App) {
	name, qualifier, _ := strings.Cut(strings.TrimSuffix(host, "."+directory.Domain), ".")
	for a := range d.Apps() {
		switch {
		case a.Name != name && !slices.Contains(a.Aliases, name), qualifier != "" && qualifier != a.Project:
		case a.Project == project:
			return a
		case found == nil || a.Project < found.Project:
			found = a
		}
	}
	return found
}
