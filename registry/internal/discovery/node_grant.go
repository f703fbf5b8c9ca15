package discovery

import (
	"net/netip"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// CheckEntries returns the error of the first entry of a service that cannot be published.
func CheckEntries(v View, s *model.Service) error {
	for k := range s.RegisterWhenStable {
		if _, err := EntryOf(v, s, &s.RegisterWhenStable[k]); err != nil {
			return err
		}
	}
	return nil
}

// checkNodeEntry returns FORBIDDEN unless the node that has registered a service may publish this entry now. The entry
// is complete, because templates and defaults follow what the node says about itself.
func checkNodeEntry(v View, facts model.EntryFacts, e *model.Registration) error {
	by, n := facts.Service.Registrant, facts.Node
	k := v.Key(by.Key)
	if !isValidKeyOf(k, n) {
		return model.Errorf(model.Forbidden, "the key %s, which registered the service, is no longer valid for node %s: "+
			"remove the service, and register it again", by.Key, n.ID)
	}
	name := e.Cluster + "/" + e.Service
	if needed := grant.Feed.With(name); !k.Scope.HasGrant(needed.String()) {
		return model.Errorf(model.Forbidden, "node %s may not publish %s: an ADMIN allows it with muster key grant %s %s",
			n.ID, name, k.ID, needed)
	}
	if state.IsFeedNameOfApp(v, e.Cluster, e.Service) {
		return model.Errorf(model.Forbidden, "%s is the name of an app in the discovery feed: use another name", name)
	}
	if e.Address == facts.Instance.Addr && isInSubnet(e.Address, n) {
		return nil
	}
	if e.Address != n.Addr {
		return model.Errorf(model.Forbidden, "node %s may not publish the address %s: use its own, %s, or that of %s",
			n.ID, e.Address, n.Addr, facts.Instance.ID)
	}
	// A node can register with any address, so its word is not enough.
	claimed := grant.Address.With(n.Addr)
	if claimed == grant.Address.With(by.Addr) || k.Scope.HasGrant(claimed.String()) {
		return nil
	}
	return model.Errorf(model.Forbidden, "node %s has the address %s, but its request came from %s: register the "+
		"service from the node's address, or let an ADMIN confirm that with muster key grant %s %s",
		n.ID, n.Addr, by.Addr, k.ID, claimed)
}

func isValidKeyOf(k *model.AccessKey, n *model.Node) bool {
	if k == nil || k.Role != model.NodeAgent || k.StatusAt(time.Now()) != model.KeyActive {
		return false
	}
	return k.Scope.HasNode(n.ID) && (k.NodeUID == "" || k.NodeUID == n.UID)
}

// isInSubnet reports whether the server has given an address to a node. An adopted instance can have any other.
func isInSubnet(address string, n *model.Node) bool {
	subnet, _ := netip.ParsePrefix(n.Subnet) // an invalid one contains nothing
	addr, _ := netip.ParseAddr(address)
	return subnet.Contains(addr)
}

// hasExpiringKey reports whether the passing of time alone will withdraw the entries of a service.
func hasExpiringKey(v View, s *model.Service) bool {
	if s.Registrant == nil {
		return false
	}
	k := v.Key(s.Registrant.Key)
	return k != nil && k.ExpiresAt != nil && k.StatusAt(time.Now()) == model.KeyActive
}

// isOfOperator reports whether the owner of an entry is anything but the service of a node or of a REGISTRAR.
func (o owned) isOfOperator(owner string) bool {
	s := o.v.Service(model.ServiceID(owner))
	if s == nil {
		return true
	}
	return !s.RegisteredByNode() && state.RegistrarOf(s) == ""
}
