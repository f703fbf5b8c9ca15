package network

import (
	"bytes"
	"net"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// adoptRules takes the rules that an earlier agent left as the desired state, until the server has sent it. They can
// then be repaired while the server is away. Rules that cannot be read stay unknown.
func (n *Network) adoptRules() {
	if !n.want.knowsPorts {
		if ports, err := n.led(); err == nil && len(ports) > 0 {
			n.want.ports, n.want.knowsPorts = ports, true
		}
	}
	if !n.want.knowsMasquerade {
		if m := n.presentMasquerade(); m != nil {
			n.want.masquerade, n.want.knowsMasquerade = m, true
		}
	}
}

// knownPorts returns the ports that are to be forwarded, even if their rules are missing at the moment.
func (n *Network) knownPorts() ([]Publication, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.want.knowsPorts {
		return n.want.ports, nil
	}
	return n.led()
}

// presentMasquerade reads the rules that masquerade.rules wrote. It returns nil if they are missing or were changed.
func (n *Network) presentMasquerade() *masquerade {
	conn, err := nftables.New()
	if err != nil {
		return nil
	}
	rules, err := dump.Rules(conn, n.table(), &nftables.Chain{Name: postrouting})
	if err != nil || len(rules) == 0 {
		return nil
	}
	var m masquerade
	for _, rule := range rules {
		if matched := matchedPrefixes(rule.Exprs); len(matched) > 0 {
			m.own, m.inside = matched[0], append(m.inside, matched[1:]...)
		}
	}
	if !bytes.Equal(rules[0].UserData, m.note()) {
		return nil
	}
	return &m
}

// matchedPrefixes returns the networks of the expressions that match wrote.
func matchedPrefixes(exprs []expr.Any) (all []netip.Prefix) {
	bits := 0
	for _, e := range exprs {
		switch e := e.(type) {
		case *expr.Bitwise:
			bits, _ = net.IPMask(e.Mask).Size()
		case *expr.Cmp:
			addr, _ := netip.AddrFromSlice(e.Data)
			all = append(all, netip.PrefixFrom(addr, bits))
		}
	}
	return all
}
