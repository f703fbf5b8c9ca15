package traffic

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// probeTime limits the wait for one answer of an agent. All probes of a path fit into the time of an operation.
const probeTime = 7 * time.Second

func working(kind model.LinkKind, format string, args ...any) *model.Link {
	return &model.Link{Kind: kind, Status: model.LinkOK, Text: fmt.Sprintf(format, args...)}
}

func broken(kind model.LinkKind, advice, format string, args ...any) *model.Link {
	return &model.Link{Kind: kind, Status: model.LinkBroken, Text: fmt.Sprintf(format, args...), Advice: advice}
}

func unknown(kind model.LinkKind, advice, format string, args ...any) *model.Link {
	return &model.Link{Kind: kind, Status: model.LinkUnknown, Text: fmt.Sprintf(format, args...), Advice: advice}
}

// nodeOf returns the node of an instance. For a node that was deleted, it has only a name.
func (p *path) nodeOf(m *directory.Member) *model.Node {
	return cmp.Or(p.view.NodeByUID(model.NodeUID(m.Node)), &model.Node{ID: model.NodeID(m.Node)})
}

// describe names an instance and its node.
func (p *path) describe(m *directory.Member) string {
	name := m.ID
	if i := p.view.AnyInstance(model.InstanceID(m.ID)); i != nil {
		name = cmp.Or(i.Name, name)
	}
	return name + " on " + string(p.nodeOf(m).ID)
}

// owner returns the argument with which commands name the owner of an instance, or else the instance.
func (p *path) owner(m *directory.Member) string {
	if o := p.view.Owner(model.OwnerID(m.App)); o != nil {
		return o.Path
	}
	return m.ID
}

// askNode returns the result of a probe in an instance, or a link that says why there is none.
func (p *path) askNode(
	ctx context.Context, kind model.LinkKind, in *directory.Member, target string,
) (string, *model.Link) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	n := p.nodeOf(in)
	probe := &model.ProbeRequest{Kind: kind, Machine: in.Machine, Target: target}
	answer, err := p.area.agentcalls.Requests.Ask(ctx, n.UID, model.AgentRequest{Probe: probe})
	reason := "its agent does not answer"
	if err == nil && answer != nil {
		if answer.Code == nil {
			return answer.Message, nil
		}
		reason = answer.Message
	}
	return "", unknown(kind, "see muster why "+string(n.ID), "%s cannot be examined: %s", p.describe(in), reason)
}

func (p *path) examineName(ctx context.Context) *model.Link {
	const kind = model.LinkName
	n := p.nodeOf(p.from)
	_, notAddress := netip.ParseAddr(p.host)
	switch {
	case !p.answer.Found:
		return p.explainUnknownName()
	case notAddress == nil:
		return working(kind, "%s is an address of the cluster", p.host)
	case !HasNames(n):
		return broken(kind, fmt.Sprintf("upgrade muster on %s, and restart %s", n.ID, p.owner(p.from)),
			"the agent of %s resolves no names", n.ID)
	case len(p.answer.Addresses) == 0:
		return working(kind, "%s is known, and has no address at present", p.host)
	}
	return p.probeName(ctx, p.answer.Addresses)
}

// probeName checks that the caller resolves the host to one of the expected addresses.
func (p *path) probeName(ctx context.Context, expected []netip.Addr) *model.Link {
	const kind = model.LinkName
	n := p.nodeOf(p.from)
	full := strings.TrimSuffix(p.host, "."+directory.Domain) + "." + directory.Domain
	got, failed := p.askNode(ctx, kind, p.from, full)
	isExpected := func(a netip.Addr) bool { return slices.Contains(strings.Fields(got), a.String()) }
	switch {
	case failed != nil:
		return failed
	case got == model.ProbeRefused:
		return broken(kind,
			"restart "+p.owner(p.from)+" if it is older than the node's upgrade; otherwise see its --resolv-conf",
			"/etc/resolv.conf of %s does not have muster's name server", p.describe(p.from))
	case got == model.ProbeNoAnswer:
		return broken(kind, "see muster why "+string(n.ID), "the name server of %s does not answer", p.describe(p.from))
	case !slices.ContainsFunc(expected, isExpected):
		return broken(kind, "see muster why "+string(n.ID), "%s resolves %s to %s instead of %s",
			p.describe(p.from), p.host, cmp.Or(got, "nothing"), expected[0])
	}
	return working(kind, "%s resolves %s to %s", p.describe(p.from), p.host, got)
}

func (p *path) explainUnknownName() *model.Link {
	a := p.elsewhere
	shared := func(group string) bool { return slices.Contains(p.from.Groups, group) }
	name, inDomain := strings.CutSuffix(p.host, "."+directory.Domain)
	project, dot := p.from.Project, strings.LastIndexByte(name, '.')
	if dot >= 0 {
		project = name[dot+1:]
	}
	switch {
	case a == nil && dot >= 0 && !inDomain:
		return unknown(model.LinkName, "try it yourself, with muster exec "+p.owner(p.from),
			"%s is not an app or instance; nodes and other machines are not examined", p.host)
	case a == nil:
		return broken(model.LinkName, "see muster project show "+project,
			"%s is not an app, alias, service or instance of the project %s", p.host, project)
	case a.Project == p.from.Project && !slices.ContainsFunc(a.Networks, shared):
		return p.explainSeparateNetworks(model.LinkName, model.AppPath(a.Project, a.Name))
	}
	return broken(model.LinkName, fmt.Sprintf("use %s.%s.%s", a.Name, a.Project, directory.Domain),
		"%s is not a name in the project %s, but there is the app %s/%s", p.host, p.from.Project, a.Project, a.Name)
}

func (p *path) explainSeparateNetworks(kind model.LinkKind, receiver string) *model.Link {
	return broken(kind, "deploy both with a common --network; see muster project show "+p.from.Project,
		"%s and %s share no network", p.owner(p.from), receiver)
}

func (p *path) examineFilter(context.Context) *model.Link {
	const kind = model.LinkFilter
	to := p.receiver
	switch {
	case to == nil:
		return working(kind, "there is no receiver that could refuse")
	case to.Project != p.from.Project && (to.IsIsolated() || p.from.IsIsolated()):
		isolated := to.Project
		if p.from.IsIsolated() {
			isolated = p.from.Project
		}
		return broken(kind, "deploy both into one project", "the project %s is isolated", isolated)
	case !to.Closed:
		return working(kind, "the project %s is open", to.Project)
	case to.Admits(p.from):
		return working(kind, "the project %s is private, and admits %s", to.Project, p.owner(p.from))
	case to.Project == p.from.Project:
		return p.explainSeparateNetworks(kind, p.owner(to))
	}
	caller := p.from.Project
	if o := p.view.Owner(model.OwnerID(p.from.App)); o != nil {
		caller += "/" + o.Name
	}
	return broken(kind, "muster project allow "+to.Project+" "+caller,
		"the project %s is private, and does not allow %s", to.Project, caller)
}

// examineRoute connects to the receiver itself and then to the address of its app, which leads to a random replica.
func (p *path) examineRoute(ctx context.Context) *model.Link {
	const kind = model.LinkRoute
	to := p.receiver
	if to == nil || to.State == directory.Down {
		object := p.host
		if a := p.answer.App; a != nil {
			object = model.AppPath(a.Project, a.Name)
			if o := p.view.Owner(model.OwnerID(a.ID)); o != nil {
				object = o.Path
			}
		} else if to != nil {
			object = to.ID
		}
		return broken(kind, "see muster why "+object, "%s leads to nothing that runs", p.host)
	}
	direct := netip.AddrPortFrom(to.Address, uint16(p.port))
	got, failed := p.askNode(ctx, kind, p.from, direct.String()+" "+string(p.nodeOf(to).ID))
	if failed != nil {
		return failed
	}
	arrives := working(kind, "%s leads to %s, at %s", p.host, p.describe(to), to.Address)
	between := p.area.network.PathBetween(ctx, p.nodeOf(p.from), p.nodeOf(to))
	if between != nil {
		arrives.Text += "; the path between the nodes: " + between.Text
	}
	if got == model.ProbeRefused {
		if p.listener = p.findMissingListener(ctx, direct); p.listener != nil {
			return arrives
		}
		if seen, _ := p.askNode(ctx, model.LinkFilter, to, direct.String()+" "+p.from.Address.String()); seen == got {
			got = "the filter of the receiver's node is out of date, and has refused it"
		}
	}
	if stable := p.answer.Addresses[0]; got == model.ProbeConnected && stable != to.Address {
		direct = netip.AddrPortFrom(stable, direct.Port())
		if got, failed = p.askNode(ctx, kind, p.from, direct.String()); failed != nil {
			return failed
		}
	}
	if got != model.ProbeConnected {
		return broken(kind, p.routeAdvice(between), "the connection from %s to %s, at %s, failed: %s",
			p.describe(p.from), p.describe(to), direct, got)
	}
	return arrives
}

// routeAdvice names a known problem of the two nodes, or where to look for one.
func (p *path) routeAdvice(between *model.NodePath) string {
	if between != nil && between.Kind == model.PathNone {
		return "the nodes have " + between.Text
	}
	codes := []string{
		model.ForwardingDropped, model.NetworkNotRepaired, model.DirectoryNotApplied, model.AddressUnreachable,
	}
	nodes := slices.Compact([]*model.Node{p.nodeOf(p.from), p.nodeOf(p.receiver)})
	for _, n := range nodes {
		if n.Status != model.Healthy {
			return fmt.Sprintf("see muster why %s: the node is not HEALTHY", n.ID)
		}
		for _, c := range n.Conditions {
			if slices.Contains(codes, c.Code) {
				return fmt.Sprintf("see muster why %s: %s", n.ID, c.Message)
			}
		}
	}
	names := base.JoinFunc(nodes, " and ", func(n *model.Node) string { return string(n.ID) })
	return "check routes and firewalls with muster doctor on " + names
}

// findMissingListener returns nil if a program of the receiver listens at an address.
func (p *path) findMissingListener(ctx context.Context, wanted netip.AddrPort) *model.Link {
	const kind = model.LinkListener
	got, failed := p.askNode(ctx, kind, p.receiver, wanted.String())
	if failed != nil {
		return failed
	}
	advice := "see muster logs " + p.owner(p.receiver)
	if got == "" {
		return broken(kind, advice, "%s listens on no TCP port", p.describe(p.receiver))
	}
	for text := range strings.FieldsSeq(got) {
		if at, err := netip.ParseAddrPort(text); err == nil && at.Port() == wanted.Port() {
			if at.Addr().IsUnspecified() || at.Addr().Unmap() == wanted.Addr() {
				return nil
			}
			advice = fmt.Sprintf("make the program listen on 0.0.0.0:%d", at.Port())
		}
	}
	return broken(kind, advice, "%s listens only on %s", p.describe(p.receiver), strings.ReplaceAll(got, " ", ", "))
}

func (p *path) examineListener(context.Context) *model.Link {
	return cmp.Or(p.listener,
		working(model.LinkListener, "%s accepts connections on port %d", p.describe(p.receiver), p.port))
}

// HasNames reports whether the agent of a node resolves the names of the directory.
func HasNames(n *model.Node) bool { return slices.Contains(n.Features, model.FeatureNames) }
