package traffic

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// repairer is a Router that also repairs the network without knowing the peers, for example after other programs on the
// host have changed the firewall or the interfaces.
type repairer interface {
	// Repair repairs the network and returns the problems that it cannot repair. It is called with every heartbeat,
	// also while the registry is unreachable. address is the address that the node registers with.
	Repair(ctx context.Context, address string) []model.NodeConditionInput
}

// watcher is a Router that also reports when other programs on the host have changed what Repair repairs.
type watcher interface {
	// Watch calls changed after each change until ctx ends. It returns earlier if the host does not report changes.
	Watch(ctx context.Context, changed func())
}

// peerFollower is a registry that returns only what has changed among the peers.
type peerFollower interface {
	PeerChanges(ctx context.Context, uid model.NodeUID, incarnation int64, since string) (*model.PeerChanges, error)
}

// fetchPeers returns the present peers. known has those of the last fetch, or is nil.
func (p *Part) fetchPeers(ctx context.Context, is identity, known *model.Peers) (*model.Peers, error) {
	follower, ok := p.o.Registry.(peerFollower)
	if !ok || known == nil {
		return p.o.Registry.Peers(ctx, is.UID, is.Incarnation)
	}
	changes, err := follower.PeerChanges(ctx, is.UID, is.Incarnation, known.Tag)
	if err != nil {
		return nil, err
	}
	return known.After(changes), nil
}

// watchNetwork triggers a repair as soon as the node's network has been changed.
func (p *Part) watchNetwork(ctx context.Context) {
	if w, ok := p.o.Router.(watcher); ok {
		w.Watch(ctx, p.routeDue.Raise)
	}
}

// route keeps the routes to the other nodes up to date, if there is a Router.
func (p *Part) route(ctx context.Context) {
	if p.o.Router == nil {
		return
	}
	p.node.RunWhenDue(ctx, p.routeDue, "the routes to other nodes could not be updated", p.routeOnce)
}

// routeOnce repairs the node's network, and fetches the peers if they have changed.
func (p *Part) routeOnce(ctx context.Context) error {
	if r, ok := p.o.Router.(repairer); ok {
		p.node.SetConditions("network", r.Repair(ctx, p.node.Address()))
	}
	is := p.identity()
	registered, offline := p.node.IsRegistered(), p.node.OfflinePeers()
	p.mu.Lock()
	peers, tag := p.peers, p.peersTag
	p.mu.Unlock()
	if !registered && peers == nil && offline != nil {
		return p.o.Router.Route(ctx, offline)
	}
	if !registered {
		return nil // registering raises routeDue
	}
	if peers == nil || peers.Tag != tag {
		now, err := p.fetchPeers(ctx, is, peers)
		if err != nil {
			return err
		}
		if peers == nil || peers.Tag != now.Tag {
			p.o.Logger.Info("the list of other nodes changed", "node", p.o.ID, "nodes", len(now.Nodes))
		}
		peers = now
		p.mu.Lock()
		p.peers = peers
		p.mu.Unlock()
		p.node.TriggerOfflinePlan()
	}
	return p.o.Router.Route(ctx, peers)
}

// TriggerRoutes has the network repaired and the routes set.
func (p *Part) TriggerRoutes() { p.routeDue.Raise() }

// SetPeersTag records the server's tag of the peers. If it is new, the next update of the routes fetches them.
func (p *Part) SetPeersTag(tag string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peersTag = tag
}

// Peers returns the peers of the last fetch; nil: there was none.
func (p *Part) Peers() *model.Peers {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peers
}
