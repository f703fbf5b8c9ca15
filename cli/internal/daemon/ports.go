package daemon

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// nodePorts forwards ports of the node to services.
type nodePorts struct {
	publisher *network.Publisher
	at        string // address for services without one of their own; empty: all addresses of the node
}

// Publish forwards exactly these ports and removes all other forwards.
func (p nodePorts) Publish(_ context.Context, ports []deploy.Port) (map[model.ServiceID]error, error) {
	groups := map[string][]deploy.Port{}
	for _, port := range ports {
		owner := model.PortOwner(port.Owner, port.Shared, port.Published)
		groups[owner] = append(groups[owner], port)
	}
	var owners []string
	for owner, group := range groups {
		slices.SortFunc(group, func(a, b deploy.Port) int {
			return cmp.Or(cmp.Compare(a.Use, b.Use), cmp.Compare(a.Owner, b.Owner))
		})
		if group[0].Use != deploy.Standby {
			owners = append(owners, owner)
		}
	}
	if err := p.publisher.Keep(owners); err != nil {
		return nil, err
	}
	refused := map[model.ServiceID]error{}
	for owner, group := range groups {
		if err := p.publish(owner, group); err != nil {
			for _, port := range group {
				refused[port.Owner] = err
			}
		}
	}
	return refused, nil
}

// publish forwards a port to those services of a sorted group that have the same use as the first.
func (p nodePorts) publish(owner string, group []deploy.Port) error {
	first := group[0]
	var targets []netip.AddrPort
	for _, port := range group {
		addr, err := netip.ParseAddr(port.Addr)
		if err != nil {
			return fmt.Errorf("the instance has no address: %w", err)
		}
		if port.Use == first.Use && len(targets) < model.MaxSharedPort {
			targets = append(targets, netip.AddrPortFrom(addr, uint16(port.To)))
		}
	}
	publication := network.Publication{
		Owner: owner, Protocol: first.Protocol, Port: first.Port,
		To: targets[0], Also: network.TargetsOf(targets[1:]...),
	}
	var err error
	if at := cmp.Or(first.Address, p.at); at != "" {
		if publication.At, err = netip.ParseAddr(at); err != nil {
			return err
		}
	}
	if first.Use == deploy.Standby {
		return p.publisher.Available(publication)
	}
	_, err = p.publisher.Publish(publication)
	return err
}
