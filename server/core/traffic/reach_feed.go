package traffic

import (
	"context"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
)

// feedTarget is a host that is a name of the discovery feed.
type feedTarget struct {
	entries []directory.FeedRecord
	isSent  bool   // nodes have the name
	feature string // what an agent needs to answer for the name
}

// findFeedTarget returns nil if the host is no name of the discovery feed, or belongs to a project named feed.
func (p *path) findFeedTarget(d *directory.Directory) *feedTarget {
	name := directory.FeedNameIn(p.host)
	if name == "" || p.answer.Found {
		return nil
	}
	entries, isSent := d.FeedEntriesFor(p.from, name)
	if p.answer.Local && !isSent {
		return nil
	}
	if _, hasMoreThanReplicas := d.FeedEntries(name); !hasMoreThanReplicas {
		return &feedTarget{entries, isSent, model.FeatureFeedNamesOfApps}
	}
	return &feedTarget{entries, isSent, model.FeatureFeedNames}
}

func (p *path) examineFeedName(ctx context.Context) *model.Link {
	const kind = model.LinkName
	node := p.nodeOf(p.from)
	var addresses []netip.Addr
	for _, entry := range p.feed.entries {
		if entry.Address.Is4() {
			addresses = append(addresses, entry.Address)
		}
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	switch {
	case p.from.IsInternal():
		return broken(kind, "see muster project show "+p.from.Project,
			"%s is internal or isolated, and resolves no names outside the cluster", p.owner(p.from))
	case !p.feed.isSent:
		return unknown(kind, "for an app, use APP.PROJECT.internal; otherwise see muster registration query",
			"%s forwards %s to its resolvers: that name has no external service or manual entry, and no replica "+
				"with --register that %s may reach", node.ID, p.host, p.owner(p.from))
	case !slices.Contains(node.Features, p.feed.feature):
		return unknown(kind, "upgrade muster on "+string(node.ID),
			"the agent of %s is too old to resolve %s, and forwards it to its resolvers", node.ID, p.host)
	case len(p.feed.entries) == 0:
		return broken(kind, "see muster service list", "no service of %s is in the discovery feed at present", p.host)
	case len(addresses) == 0:
		return broken(kind, "register an IPv4 address", "%s has only IPv6 addresses, and instances have none", p.host)
	}
	return p.probeName(ctx, addresses)
}

// examineFeedRoute makes no connection: a VIEWER could otherwise scan the ports of other machines from an instance.
func (p *path) examineFeedRoute(context.Context) *model.Link {
	return unknown(model.LinkRoute, "try it yourself, with muster exec "+p.owner(p.from),
		"connections to external services are not examined")
}
