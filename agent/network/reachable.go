package network

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/model"
)

// reachability caches which published ports do not answer other hosts.
type reachability struct {
	prober prober
	at     time.Time
	seen   string // ports, address and rules at the time of the last probe
	shut   []Publication
}

// shut returns the published TCP ports that do not answer at the node's address although their services do, because a
// firewall drops or refuses packets from other hosts. It probes again when ports or rules have changed, and every
// probeEvery. UDP ports are not probed, because only the service defines which datagrams it answers.
func (p *Publisher) shut(address string) ([]Publication, error) {
	all, err := p.List()
	if err != nil {
		return nil, err
	}
	// Ports at a certain address are not probed: other hosts may use a different one, or none.
	all = slices.DeleteFunc(all, func(p Publication) bool { return p.Protocol != model.TCP || p.At.IsValid() })
	at, err := netip.ParseAddr(address)
	if len(all) == 0 || err != nil || at.IsLoopback() { // ports on the loopback have only local callers
		p.reach.close()
		return nil, nil
	}
	if !at.Is4() || !isLocal(at) { // such as the address of a router in front of this node
		beside, there, err := p.network.addresses()
		if err != nil || !there {
			return nil, err
		}
		at = beside[0].Addr()
	}
	seen := fmt.Sprint(all, at, dump.Generation())
	if seen == p.reach.seen && time.Since(p.reach.at) < probeEvery {
		return p.reach.shut, nil
	}
	p.reach.prober.network = p.network
	ports := map[netip.AddrPort]Publication{}
	for _, one := range all {
		ports[netip.AddrPortFrom(at, uint16(one.Port))] = one
	}
	failed, err := p.reach.prober.probe(slices.Collect(maps.Keys(ports)))
	if err != nil {
		return nil, err
	}
	var services []netip.AddrPort
	for addr := range failed {
		services = append(services, ports[addr].To)
	}
	dead := connect(services) // from the node itself, where the rules for forwarded packets do not apply
	p.reach.shut = nil
	for _, one := range all {
		_, fails := failed[netip.AddrPortFrom(at, uint16(one.Port))]
		if _, down := dead[one.To]; fails && !down {
			p.reach.shut = append(p.reach.shut, one)
		}
	}
	p.reach.at, p.reach.seen = time.Now(), seen
	return p.reach.shut, nil
}

func (r *reachability) close() {
	r.prober.close()
	*r = reachability{}
}

// unreachable returns a condition for the first port of each service that does not answer other hosts. dropped has the
// conditions of firewalls: their fix applies here as well, except for ufw, which opens each port separately.
func (r *Router) unreachable(address string, dropped []model.NodeConditionInput) (conditions []model.NodeConditionInput) {
	if r.o.Publisher == nil {
		return nil
	}
	shut, err := r.o.Publisher.shut(address)
	if err != nil {
		r.o.Logger.Debug("node ports could not be probed", "err", err)
		return nil
	}
	reported := map[string]bool{}
	for _, one := range shut {
		// The owner of a shared port ends with its number.
		service := fmt.Sprint(strings.TrimSuffix(one.Owner, fmt.Sprint("-tcp-", one.Port)), " ", one.To.Addr())
		if reported[service] {
			continue
		}
		reported[service] = true
		fix := ""
		if ufwEnabled() {
			fix = r.network.ufwPortCommand(one)
		} else if len(dropped) > 0 {
			fix = dropped[0].Fix
		}
		conditions = append(conditions, model.NodeConditionInput{
			Code: model.PortUnreachable, Object: one.Owner, Notice: true, Fix: fix,
			Message: strings.TrimSpace(fmt.Sprintf("the node port %d of %s does not answer other machines, although the service works: a firewall on this node blocks it, perhaps on purpose", one.Port, one.Owner)),
		})
	}
	return conditions
}
