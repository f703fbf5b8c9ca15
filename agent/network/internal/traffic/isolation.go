package traffic

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// isolation confines the isolated instances of this node to their projects. It judges every packet and not only new
// connections, so the flows of an address's former owner open nothing. It relies on no other node.
type isolation struct {
	machines map[string]bool // the isolated ones among the ports, also after their records have gone

	local    *ruleset.Set   // their addresses
	visited  *ruleset.Set   // the addresses of those in copies whose apps have a host
	peers    *ruleset.Set   // the addresses with which the other nodes have registered
	ports    *ruleset.Set   // their ports
	orphans  *ruleset.Set   // the ports of those without a record
	projects []*ruleset.Set // for each of their projects, its instances on all nodes
	escapes  *ruleset.Set   // sender . receiver . port of their refused connections, added by the kernel
}

func newIsolation() isolation {
	return isolation{
		local:   newSet("isolated", nftables.TypeIPAddr),
		visited: newSet("visited", nftables.TypeIPAddr),
		peers:   newSet("visitors", nftables.TypeIPAddr),
		ports:   newSet("isolated", nftables.TypeIFName),
		orphans: newSet("orphans", nftables.TypeIFName),
		escapes: newRefusalSet("escapes"),
	}
}

// Escapes returns the set of the ip table in which the kernel records the TCP connections that isolated instances have
// tried to open to the outside. It is nil while the node has no such instances.
func (p *Plan) Escapes() *ruleset.Set {
	if len(p.isolation.machines) == 0 {
		return nil
	}
	return p.isolation.escapes
}

// ParseEscape returns the connection of an element of Escapes, and the time since its last attempt.
func ParseEscape(e nftables.SetElement) (from netip.Addr, to netip.AddrPort, age time.Duration) {
	const keyBytes = 12
	if len(e.Key) != keyBytes {
		return from, to, 0
	}
	from = netip.AddrFrom4([4]byte(e.Key))
	to = netip.AddrPortFrom(netip.AddrFrom4([4]byte(e.Key[4:])), binary.BigEndian.Uint16(e.Key[8:]))
	return from, to, keepRefusals - e.Expires
}

// escapeChain records attempts before any other chain refuses them.
func (x *isolation) escapeChain(s site) ruleset.Chain {
	record := &expr.Dynset{SrcRegKey: register, SetName: x.escapes.Name(), Operation: unix.NFT_DYNSET_OP_UPDATE}
	leaves := receiver().outside(slices.Concat(s.instanceNetworks(), s.Blocks))
	var all rules
	all.add(in(x.local, sender()), leaves, transport().isByte(unix.IPPROTO_TCP),
		connection(expr.CtKeySTATE).hasAny(expr.CtStateBitNEW),
		loadKey(sender(), receiver(), receiverPort()), rule{record})
	return filterChain("note-escapes", nftables.ChainHookPrerouting, beforeFilter, all)
}

func (x *isolation) updateSite(s site) {
	var local, visited, ports, orphans []string
	machines, projects := map[string]bool{}, map[string]bool{}
	for _, port := range s.Ports {
		switch m := s.memberAt(port); {
		case m.IsIsolated():
			local = append(local, addressKey(m.Address))
			projects[m.Project] = true
			if a := s.App(m.App); m.Original != "" && a != nil && a.Hosted {
				visited = append(visited, addressKey(m.Address))
			}
		case m == nil && x.machines[port.Machine]:
			orphans = append(orphans, nameKey(port.Name))
		default:
			continue
		}
		machines[port.Machine] = true
		ports = append(ports, nameKey(port.Name))
	}
	x.machines = machines
	x.local.Replace(local)
	x.visited.Replace(visited)
	x.ports.Replace(ports)
	x.orphans.Replace(orphans)
	x.updateProjects(s, slices.Sorted(maps.Keys(projects)))
}

func (x *isolation) updateProjects(s site, names []string) {
	x.projects = x.projects[:min(len(x.projects), len(names))]
	for k, name := range names {
		if k == len(x.projects) {
			x.projects = append(x.projects, newSet("project-"+strconv.Itoa(k), nftables.TypeIPAddr))
		}
		var members []string
		for m := range s.Group(name) {
			if m.IsIsolated() && m.Address.Is4() && s.MemberAt(m.Address) == m {
				members = append(members, addressKey(m.Address))
			}
		}
		x.projects[k].Replace(members)
	}
}

// addTo adds its sets and chains to the tables that have those of the filter, if the node has isolated instances.
func (x *isolation) addTo(ip, bridge *ruleset.Table, s site, f *filter) {
	x.updateSite(s)
	if len(x.machines) == 0 {
		return
	}
	bridge.Sets = append(bridge.Sets, x.ports, x.orphans)
	bridge.Chains = append(bridge.Chains, x.bridgeChains(s)...)

	var forward, input, output rules
	// The ingress of each node may connect to a copy's app with a host. The app can only answer.
	isTCP, direction := transport().isByte(unix.IPPROTO_TCP), connection(expr.CtKeyDIRECTION)
	request := join(in(x.visited, receiver()), isTCP, direction.isByte(originalDirection))
	answer := join(in(x.visited, sender()), isTCP, direction.isByte(replyDirection))
	output.add(request, accept())
	input.add(answer, accept())
	x.admitProbes(&input, &output)
	x.peers.Replace(s.peerKeys())
	forward.add(request, in(x.peers, sender()), accept())
	forward.add(answer, in(x.peers, receiver()), accept())
	if s.Cluster().Filtered {
		forward.add(request, in(f.nodes, sender()), accept())
		forward.add(answer, in(f.nodes, receiver()), accept())
	}
	forward.add(in(x.local, sender()), goTo("confine"))
	forward.add(in(x.local, receiver()), isRelated(), accept())
	forward.add(in(x.local, receiver()), goTo("confine"))
	input.add(inputName().is(nameKey(s.Bridge)), in(x.local, sender()), goTo("refuse"))
	output.add(in(x.local, receiver()), isRelated(), accept())
	output.add(in(x.local, receiver()), goTo("refuse"))
	ip.Sets = append(append(ip.Sets, x.local, x.visited, x.peers, x.escapes), x.projects...)
	ip.Chains = append(ip.Chains,
		filterChain("isolate-forward", nftables.ChainHookForward, beforeFilter+1, forward),
		filterChain("isolate-input", nftables.ChainHookInput, beforeFilter, input),
		filterChain("isolate-output", nftables.ChainHookOutput, beforeFilter, output),
		x.escapeChain(s),
		ruleset.Chain{Name: "confine", Rules: x.confiningRules(s, f)},
		ruleset.Chain{Name: "refuse", Rules: reject()},
	)
}

// ProbeMark is the packet mark of the agent's probes. It avoids the bits that Kubernetes, Calico and Tailscale use.
const ProbeMark = 0x10d0

// admitProbes lets the agent of this node connect to its isolated instances, which can only answer. The connection gets
// the mark too, so that no flow of an address's former owner passes for a probe.
func (x *isolation) admitProbes(input, output *rules) {
	mark := string(binary.NativeEndian.AppendUint32(nil, ProbeMark))
	isTCP, direction := transport().isByte(unix.IPPROTO_TCP), connection(expr.CtKeyDIRECTION)
	request := join(in(x.local, receiver()), isTCP, direction.isByte(originalDirection))
	answer := join(in(x.local, sender()), isTCP, direction.isByte(replyDirection))
	markConnection := rule{
		&expr.Immediate{Register: register, Data: []byte(mark)},
		&expr.Ct{Key: expr.CtKeyMARK, Register: register, SourceRegister: true},
	}
	output.add(request, meta(expr.MetaKeyMARK, registerSize).is(mark), markConnection)
	output.add(request, connection(expr.CtKeyMARK).is(mark), accept())
	input.add(answer, connection(expr.CtKeyMARK).is(mark), accept())
}

// The directions of a packet within its connection, as the kernel numbers them.
const originalDirection, replyDirection = 0, 1

// isRelated matches refusals and other errors about a connection, such as a packet that is too large.
func isRelated() rule { return connection(expr.CtKeySTATE).hasAny(expr.CtStateBitRELATED) }

// confiningRules judge a routed packet from or to an isolated instance.
func (x *isolation) confiningRules(s site, f *filter) (all rules) {
	all.add(isTranslated(), originalReceiver().outside(s.Blocks), goTo("refuse")) // a published port
	for _, project := range x.projects {
		all.add(in(project, sender()), in(project, receiver()), accept())
	}
	if s.Cluster().Filtered {
		// The directory may not have a new instance yet. The caller repeats a dropped packet.
		for _, network := range s.instanceNetworks() {
			all.add(receiver().within(network), notIn(f.known, receiver()), notIn(f.nodes, receiver()), drop())
		}
	}
	all.add(goTo("refuse"))
	return all
}

// bridgeChains leave isolated instances only ARP, and IPv4 through the node's routing.
func (x *isolation) bridgeChains(s site) []ruleset.Chain {
	var from, to rules
	from.add(notIn(x.ports, inputName()), accept())
	from.add(in(x.orphans, inputName()), drop())
	from.add(carries(unix.ETH_P_ARP), accept())
	from.add(carries(unix.ETH_P_IP), passToNode(s))
	from.add(drop())

	to.add(notIn(x.ports, outputName()), accept())
	to.add(in(x.orphans, outputName()), drop())
	to.add(carries(unix.ETH_P_ARP), accept())
	for _, subnet := range s.Subnets {
		to.add(carries(unix.ETH_P_IP), receiver().is(broadcastKey(subnet)), drop())
		to.add(carries(unix.ETH_P_IP), receiver().within(subnet), accept())
	}
	to.add(drop())
	return []ruleset.Chain{
		filterChain("from-isolated", nftables.ChainHookPrerouting, beforeBridging+1, from),
		filterChain("to-isolated", nftables.ChainHookPostrouting, beforeBridging, to),
	}
}
