package traffic

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
	"github.com/muster-cloud/muster/internal/net/directory"
)

// Limits of the record of refused connections. Beyond maxRefusals, connections are refused without a record.
const (
	maxRefusals  = 4096
	keepRefusals = 10 * time.Minute
)

// filter refuses new connections to the instances of closed projects on this node.
type filter struct {
	known   *ruleset.Set // all instances of the cluster
	closed  *ruleset.Set // those of closed projects
	open    *ruleset.Set // addresses on this node that everybody may reach
	nodes   *ruleset.Set // the addresses of all bridges
	refused *ruleset.Set // sender . receiver . port, added by the kernel
	groups  map[string]group

	internal *ruleset.Set // instances on this node that must not connect to the outside
}

// group is a group of senders, with the instances of this node that accept it.
type group struct{ senders, receivers *ruleset.Set }

func newFilter() filter {
	return filter{
		known:    newSet("known", nftables.TypeIPAddr),
		closed:   newSet("closed", nftables.TypeIPAddr),
		open:     newSet("open", nftables.TypeIPAddr),
		nodes:    newSet("nodes", nftables.TypeIPAddr),
		refused:  newRefusalSet("refused"),
		groups:   map[string]group{},
		internal: newSet("internal", nftables.TypeIPAddr),
	}
}

// newRefusalSet returns a set to which the kernel adds refused connections, as sender . receiver . port.
func newRefusalSet(name string) *ruleset.Set {
	return ruleset.NewSet(nftables.Set{
		Name:       name,
		KeyType:    nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeIPAddr, nftables.TypeInetService),
		Dynamic:    true,
		HasTimeout: true,
		Timeout:    keepRefusals,
		Size:       maxRefusals,
	})
}

// Refusals returns the set of the ip table in which the kernel records refused connections. It exists while a project
// is closed.
func (p *Plan) Refusals() *ruleset.Set { return p.filter.refused }

// RefusalKey returns the key of a connection in Refusals.
func RefusalKey(from, to netip.Addr, port int) string {
	return addressKey(from) + addressKey(to) + padKey(binary.BigEndian.AppendUint16(nil, uint16(port)))
}

// updateMember records which instance has an address; nil: none.
func (f *filter) updateMember(addr netip.Addr, m *directory.Member) {
	key := addressKey(addr)
	f.known.Include(key, m != nil)
	f.closed.Include(key, m != nil && m.Closed)
	for name, g := range f.groups {
		g.senders.Include(key, m != nil && slices.Contains(m.Groups, name))
	}
}

// updateSite fills the sets that depend on the node.
func (f *filter) updateSite(s site) {
	var open, nodes []string
	receivers := map[string][]string{}
	for _, port := range s.Ports {
		switch m := s.memberAt(port); {
		case m == nil:
		case m.Closed:
			for _, name := range m.Accepts {
				receivers[name] = append(receivers[name], addressKey(m.Address))
			}
		default:
			open = append(open, addressKey(m.Address))
		}
	}
	for _, subnet := range s.Subnets {
		open = append(open, broadcastKey(subnet)) // the bridge keeps broadcasts from closed instances
	}
	for _, subnet := range slices.Concat(s.Subnets, s.Peers) {
		nodes = append(nodes, addressKey(subnet.Addr().Next()))
	}
	f.open.Replace(open)
	f.nodes.Replace(nodes)
	maps.DeleteFunc(f.groups, func(name string, _ group) bool { return receivers[name] == nil })
	for name, keys := range receivers {
		if _, ok := f.groups[name]; !ok {
			f.groups[name] = newGroup(s.Directory, name)
		}
		f.groups[name].receivers.Replace(keys)
	}
}

func newGroup(d *directory.Directory, name string) group {
	sum := sha256.Sum256([]byte(name))
	id := hex.EncodeToString(sum[:12])
	g := group{newSet("from-"+id, nftables.TypeIPAddr), newSet("to-"+id, nftables.TypeIPAddr)}
	for m := range d.Group(name) {
		if m.Address.Is4() && d.MemberAt(m.Address) == m {
			g.senders.Include(addressKey(m.Address), true)
		}
	}
	return g
}

// addTo adds the sets and chains of the filter to a table. The chains are empty while nothing is filtered.
func (f *filter) addTo(table *ruleset.Table, s site) {
	var direct, admit rules
	forward := f.addEgress(table, s)
	if s.Cluster().Filtered {
		f.updateSite(s)
		table.Sets = append(table.Sets, f.known, f.closed, f.open, f.nodes, f.refused)

		forward.add(isEstablished(), accept())
		for _, block := range s.Blocks {
			forward.add(originalReceiver().within(block), goTo("direct"))
		}
		forward.add(isTranslated(), accept()) // a published port
		forward.add(goTo("direct"))

		// The receiver's node would take an instance that routes for a host.
		fromHost := sender().outside(s.instanceNetworks())
		direct.add(inputName().is(nameKey(s.Bridge)), fromHost, in(f.closed, receiver()), drop())
		direct.add(fromHost, accept())
		for _, subnet := range s.Subnets {
			direct.add(receiver().within(subnet), notIn(f.open, receiver()), goTo("admit"))
		}

		admit.add(in(f.nodes, sender()), accept())
		for _, name := range slices.Sorted(maps.Keys(f.groups)) {
			g := f.groups[name]
			table.Sets = append(table.Sets, g.senders, g.receivers)
			admit.add(in(g.receivers, receiver()), in(g.senders, sender()), accept())
		}
		admit = append(admit, f.refusalRules()...)
	}
	table.Chains = append(table.Chains,
		filterChain("forward", nftables.ChainHookForward, beforeFilter, forward),
		ruleset.Chain{Name: "direct", Rules: direct},
		ruleset.Chain{Name: "admit", Rules: admit},
	)
}

func (f *filter) refusalRules() (all rules) {
	// The directory may not have a new instance yet. The caller repeats a dropped packet.
	all.add(notIn(f.known, sender()), drop())
	all.add(notIn(f.known, receiver()), drop())
	all.add(isInvalid(), drop())
	record := &expr.Dynset{SrcRegKey: register, SetName: f.refused.Name(), Operation: unix.NFT_DYNSET_OP_UPDATE}
	for _, protocol := range []byte{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
		all.add(transport().isByte(protocol), loadKey(sender(), receiver(), receiverPort()), rule{record})
	}
	return append(all, reject()...)
}

// hasInternal reports whether an instance of the cluster must not connect to the outside.
func (p *Plan) hasInternal() bool {
	for range p.directory.Group(directory.InternalGroup) {
		return true
	}
	return false
}

// addEgress returns the rules that refuse connections from internal instances to the outside of the cluster, and adds
// their set to a table. Answers to the outside pass.
func (f *filter) addEgress(table *ruleset.Table, s site) (all rules) {
	var senders []string
	for _, port := range s.Ports {
		if m := s.memberAt(port); m.IsInternal() {
			senders = append(senders, addressKey(m.Address))
		}
	}
	if len(senders) == 0 {
		return nil
	}
	f.internal.Replace(senders)
	table.Sets = append(table.Sets, f.internal)
	leaves := join(in(f.internal, sender()), receiver().outside(s.instanceNetworks()))
	all.add(leaves, isInvalid(), drop())
	for _, refusal := range reject() {
		all.add(leaves, connection(expr.CtKeySTATE).hasAny(expr.CtStateBitNEW), refusal)
	}
	return all
}
