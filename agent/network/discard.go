package network

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/muster-cloud/muster/agent/internal/tunnel"
	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// Keys returns the keys of all networks that have a bridge or a tunnel on this machine, sorted. Bridges of earlier
// versions of muster are missing until their agent runs again.
func Keys() ([]string, error) {
	links, err := dump.Links()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}
	var keys []string
	for _, link := range links {
		key, name := link.Attrs().Alias, link.Attrs().Name
		if key != "" && (name == New(key).Bridge() || name == New(key).Tunnel()) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// Discard removes the bridge, the tunnel and their rules when no agent will use the network again. It does nothing
// while instances are connected.
func (n *Network) Discard() error {
	if err := n.Clear(); err != nil {
		return err
	}
	if _, err := netlink.LinkByName(n.Bridge()); !isNotFound(err) {
		return err
	}
	tunnelErr := errors.Join(tunnel.Remove(n.Tunnel()), n.settleTunnel(false))
	n.mu.Lock()
	defer n.mu.Unlock()
	n.want, n.done = desired{knowsMasquerade: true, knowsPorts: true}, settled{}
	_, err := ruleset.NewWriter(n.table().Name).Write(nil, nil)
	_, transitErr := n.transitWriter().Write(nil, nil)
	return errors.Join(tunnelErr, err, transitErr, n.settleRules())
}
