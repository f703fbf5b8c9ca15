package traffic

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/network"
)

// publisher turns changes of the state into updates. As the only writer of the directory, it reads it without a lock.
type publisher struct {
	*Area
	queue    controller.Queue[model.InstanceID]
	fallback map[model.OwnerID]int // the fallbackRelease with which the replicas of each owner were evaluated
	blocks   map[netip.Prefix]int  // counts the owners in each block; at the zero prefix, those without an address
	found    foundMembers
	feed     feedNames
}

func (p *publisher) publishChanges(ctx context.Context) time.Duration {
	work := p.queue.Take(ctx, p.core.Hub)
	v := p.core.View()
	var u *directory.Update
	var revision int64 // the view may be ahead of the changes
	if work.All || slices.ContainsFunc(work.Changes, p.affectsAll) {
		u, revision = p.evaluateAll(v), v.Head().Revision
	} else {
		u = p.evaluateChanges(v, work.Changes)
		for _, c := range work.Changes {
			revision = max(revision, c.Revision)
		}
	}
	u = p.stream.directory.Difference(u)
	frees := freesAddresses(u) || slices.ContainsFunc(work.Changes, freesPorts)
	p.stream.publish(u, p.network.Followers().Advance(revision, frees), frees)
	mayHelp := func(c *model.Change) bool { return c.Node != nil || state.IsOwnerKind(v, c.Kind) }
	if p.blocks[netip.Prefix{}] > 0 && (work.All || slices.ContainsFunc(work.Changes, mayHelp)) {
		controller.Wake(p.addressesDue)
	}
	return controller.FullPassEvery
}

// freesPorts reports whether a change frees an assigned port of a service, or may take an instance from its node.
func freesPorts(c *model.Change) bool {
	if c.Instance != nil {
		return state.IsDetached(c.Instance)
	}
	if network.BeginsRest(c) {
		return true
	}
	return c.Service != nil && c.Status != c.PreviousStatus && network.FreedPorts(c.Service) != nil
}

// affectsAll reports whether the brake has changed, or a node has taken a block of addresses.
func (p *publisher) affectsAll(c *model.Change) bool {
	if c.Node != nil {
		subnet, err := netip.ParsePrefix(c.Node.Subnet)
		return err == nil && p.blocks[subnet] > 0
	}
	return c.Condition != nil && c.Condition.Name == model.Brake
}

func (p *publisher) evaluateAll(v View) *directory.Update {
	p.fallback = map[model.OwnerID]int{}
	p.blocks = map[netip.Prefix]int{}
	u := &directory.Update{Complete: true, Hosts: hosts.DetourNames(v, p.core.Opts.InstanceNetwork)}
	p.feed.evaluateAll(v, u)
	for o := range v.Owners() {
		p.addOwner(v, u, o)
	}
	for i := range v.Instances() {
		if m, _ := memberRecord(v, i); m != nil {
			u.Members = append(u.Members, m)
		}
	}
	p.found.complete(v, u, &p.stream.directory)
	u.Cluster = p.clusterRecord(v)
	return u
}

func (p *publisher) addOwner(v View, u *directory.Update, o *state.Owner) {
	record := p.ownerRecord(v, o)
	u.Apps = append(u.Apps, record)
	p.fallback[o.ID] = o.FallbackRelease
	p.blocks[network.BlockOf(record.Address)]++
}

func (p *publisher) evaluateChanges(v View, changes []*model.Change) *directory.Update {
	owners := map[model.OwnerID]bool{}
	instances := map[model.InstanceID]bool{}
	for _, c := range changes {
		if state.IsOwnerKind(v, c.Kind) {
			owners[model.OwnerID(c.ObjectID)] = true
		}
		p.addAffected(v, c, instances)
	}
	u := &directory.Update{}
	u.Hosts, u.GoneHosts = hosts.FollowChanges(v, p.core.Opts.InstanceNetwork, changes, owners)
	p.feed.evaluateChanges(v, u, changes)
	for id := range owners {
		if before := p.stream.directory.App(string(id)); before != nil {
			p.blocks[network.BlockOf(before.Address)]--
		}
		if o := v.Owner(id); o != nil {
			p.addOwner(v, u, o)
		} else {
			delete(p.fallback, id)
			u.GoneApps = append(u.GoneApps, string(id))
		}
	}
	for id := range instances {
		if m, _ := memberRecord(v, v.AnyInstance(id)); m != nil {
			u.Members = append(u.Members, m)
		} else {
			u.GoneMembers = append(u.GoneMembers, string(id))
		}
	}
	p.found.complete(v, u, &p.stream.directory)
	u.Cluster = p.clusterRecord(v)
	return u
}

// addAffected adds the instances whose records may differ after a change.
func (p *publisher) addAffected(v View, c *model.Change, to map[model.InstanceID]bool) {
	switch {
	case c.Instance != nil:
		to[c.Instance.ID] = true
	case c.Service != nil:
		to[c.Service.InstanceID] = true
	case c.Entry != nil:
		for _, id := range discovery.OwningServices(c.Entry) {
			if s := v.Service(id); s != nil {
				to[s.InstanceID] = true
			}
		}
	case c.Node != nil:
		for i := range v.InstancesOn(c.Node.UID) {
			to[i.ID] = true
		}
	case state.IsOwnerKind(v, c.Kind):
		owner := model.OwnerID(c.ObjectID)
		if p.fallback[owner] == fallbackRelease(v, owner) {
			return
		}
		for s := range v.ReplicasOf(owner) {
			to[s.InstanceID] = true
		}
		for i := range v.InstancesIn(model.Unknown) { // they may be replicas of a new or a removed owner
			to[i.ID] = true
		}
	case c.Kind == model.KindHost:
		if id := state.Kind[model.Host](c.Kind).Changed(c).InstanceID(); id != nil {
			to[*id] = true
		}
	case c.Kind == model.KindProject:
		for m := range p.stream.directory.Group(base.Projects.Changed(c).Name) {
			to[model.InstanceID(m.ID)] = true
		}
	}
}

func (p *publisher) clusterRecord(v View) *directory.Cluster {
	c := &directory.Cluster{Network: p.core.Opts.InstanceNetwork, Ingresses: hosts.DetourIngresses(v)}
	for _, block := range slices.SortedFunc(maps.Keys(p.blocks), netip.Prefix.Compare) {
		if block.IsValid() && p.blocks[block] > 0 {
			c.Blocks = append(c.Blocks, block)
		}
	}
	c.Filtered = base.IsDrill(v)
	for range base.Projects.Tagged(v, state.Filtered) {
		c.Filtered = true
		break
	}
	forwarding := base.ForwardingOf(v)
	c.Guarded, c.GuardsOpen = forwarding.Mode != model.ForwardAll, forwarding.Mode == model.ForwardPublished
	for _, id := range forwarding.Routers {
		if n := v.LiveNode(id); n != nil {
			c.Routers = append(c.Routers, string(n.UID))
		}
	}
	return c
}

// Outdated returns what an evaluation of the whole state would change in the directory. Tests require that to be
// nothing once the changes have been followed.
func (r *Area) Outdated() *directory.Update {
	all := (&publisher{Area: r}).evaluateAll(r.core.View())
	r.stream.mu.Lock()
	defer r.stream.mu.Unlock()
	return r.stream.directory.Difference(all)
}
