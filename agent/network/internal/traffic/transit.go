package traffic

import (
	"github.com/google/nftables"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// Link is an interface of the machine.
type Link struct {
	Name   string `json:"name"`
	Bridge bool   `json:"bridge,omitempty"`
}

// TransitChains drop new connections from one of the links to one of them, unless they lead to instances: the node may
// be a relay, and the receiver's node decides. Without links, the chains are empty.
func (p *Plan) TransitChains(node Node, links []Link) []ruleset.Chain {
	var from, to rules
	if len(links) > 0 {
		from.add(isEstablished(), accept())
		from.add(isTranslated(), accept()) // a rule of the machine's owner forwards the port
		for _, network := range (site{node, &p.directory}).instanceNetworks() {
			from.add(receiver().within(network), accept())
		}
	}
	for _, link := range links {
		enters, leaves := inputName().is(nameKey(link.Name)), outputName().is(nameKey(link.Name))
		if link.Bridge { // br_netfilter shows its frames to this hook, although they are not routed
			from.add(enters, leaves, accept())
		}
		from.add(enters, goTo("transit-to"))
		to.add(leaves, drop())
	}
	return []ruleset.Chain{
		{Name: "transit-to", Rules: to},
		filterChain("transit", nftables.ChainHookForward, beforeFilter, from),
	}
}
