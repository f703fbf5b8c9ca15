package agent

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// Router connects the node's instances with those of other nodes.
type Router interface {
	// Route sets the routes for these peers. It is called when the peers have changed, and with every heartbeat,
	// because other programs on the host may have changed the routes.
	Route(ctx context.Context, peers *model.Peers) error
}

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
func (a *Agent) fetchPeers(ctx context.Context, is identity, known *model.Peers) (*model.Peers, error) {
	follower, ok := a.o.Registry.(peerFollower)
	if !ok || known == nil {
		return a.o.Registry.Peers(ctx, is.UID, is.Incarnation)
	}
	changes, err := follower.PeerChanges(ctx, is.UID, is.Incarnation, known.Tag)
	if err != nil {
		return nil, err
	}
	return known.After(changes), nil
}

// watchNetwork triggers a repair as soon as the node's network has been changed.
func (a *Agent) watchNetwork(ctx context.Context) error {
	if w, ok := a.o.Router.(watcher); ok {
		w.Watch(ctx, a.routeDue.Raise)
	}
	return nil
}

// route keeps the routes to the other nodes up to date, if there is a Router.
func (a *Agent) route(ctx context.Context) error {
	if a.o.Router == nil {
		return nil
	}
	return a.whenever(ctx, a.routeDue, "the routes to other nodes could not be updated", a.routeOnce)
}

// routeOnce repairs the node's network, and fetches the peers if they have changed.
func (a *Agent) routeOnce(ctx context.Context) error {
	if r, ok := a.o.Router.(repairer); ok {
		a.mu.Lock()
		address := a.state.addr
		a.mu.Unlock()
		a.setConditions("network", r.Repair(ctx, address))
	}
	is, _ := a.identity()
	a.mu.Lock()
	registered, peers, tag := a.state.registered, a.state.peers, a.state.peersTag
	offline := a.state.offline
	a.mu.Unlock()
	if !registered && peers == nil && offline != nil && offline.Peers != nil {
		return a.o.Router.Route(ctx, offline.Peers)
	}
	if !registered {
		return nil // registering raises routeDue
	}
	if peers == nil || peers.Tag != tag {
		now, err := a.fetchPeers(ctx, is, peers)
		if err != nil {
			return err
		}
		if peers == nil || peers.Tag != now.Tag {
			a.o.Logger.Info("the list of other nodes changed", "node", a.o.ID, "nodes", len(now.Nodes))
		}
		peers = now
		a.mu.Lock()
		a.state.peers = peers
		a.mu.Unlock()
		a.storeDue.Raise()
	}
	return a.o.Router.Route(ctx, peers)
}
