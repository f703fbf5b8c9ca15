package explain

import (
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// ServerMove says that the server has lost every address to which agents on other machines have connected. It is zero
// otherwise.
type ServerMove struct {
	From netip.AddrPort
	To   []netip.AddrPort // those that other machines could use now
}

// likelyAddress returns the present address that has the longest prefix in common with the lost one.
func (m ServerMove) likelyAddress() netip.AddrPort {
	for bits := m.From.Addr().BitLen(); bits >= 0; bits-- {
		network := netip.PrefixFrom(m.From.Addr(), bits)
		if k := slices.IndexFunc(m.To, func(to netip.AddrPort) bool { return network.Contains(to.Addr()) }); k >= 0 {
			return m.To[k]
		}
	}
	return m.To[0]
}

// isOnServer reports whether a node, which may be nil, is the server's machine. Its agent follows by itself.
func (m ServerMove) isOnServer(node *model.Node) bool {
	if node == nil {
		return false
	}
	isOfNode := func(address netip.AddrPort) bool { return address.Addr().String() == node.Addr }
	address, _ := netip.ParseAddr(node.Addr) // a host name gives the zero address
	return address.IsLoopback() || slices.ContainsFunc(m.To, isOfNode)
}

// adviseOnServerMove says how to point a silent agent at the server, if that has lost its address. node is nil for all
// agents.
func (w Answer) adviseOnServerMove(node *model.Node) {
	move := w.Facts.ServerMove()
	if !move.From.IsValid() || move.isOnServer(node) {
		return
	}
	w.AddReason("the server no longer has the address %s, at which the agents reached it", move.From)
	if len(move.To) == 0 {
		w.Advise(model.Remedy{
			Title: "Listen for other machines",
			Text: "the server listens only on loopback: set MUSTER_LISTEN=0.0.0.0:9000 in /etc/default/muster-server, " +
				"and restart it: %s",
			Command: "systemctl restart muster-server",
			Host:    theServer,
		})
		return
	}
	scheme, host := "https", "each silent node"
	if node != nil {
		host = node.Hostname
	}
	if w.hasOnlyPlainAgents() {
		scheme = "http"
	}
	w.Advise(model.Remedy{
		Title: "Point the agent at the server",
		Text:  "give the agent the new address; run on " + host + ", as root: %s",
		Command: "echo 'MUSTER_SERVER=" + scheme + "://" + move.likelyAddress().String() +
			"' >>/etc/default/muster-agent && systemctl restart muster-agent",
		Host: host,
	})
}

// hasOnlyPlainAgents reports whether no node uses TLS.
func (e Explainer) hasOnlyPlainAgents() bool {
	for node := range e.View.Nodes() {
		if node.Secure {
			return false
		}
	}
	return true
}
