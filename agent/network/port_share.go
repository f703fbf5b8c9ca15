package network

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/model"
)

// A port with several targets has an element for each of 64 buckets in a second map, which is looked up first. Six bits
// of the caller's port select the bucket. That needs no module of the kernel that single targets do not need, and keeps
// the datagrams of a sender together. The lowest bit is not among them, because Linux prefers even ports.
const (
	buckets    = model.MaxSharedPort
	bucketMask = (buckets - 1) << 1
)

// Targets is a set of addresses with ports, in a form that can be compared. The zero value is empty.
type Targets struct{ text string }

// TargetsOf returns the set of the addresses.
func TargetsOf(all ...netip.AddrPort) Targets {
	texts := make([]string, len(all))
	for i, to := range all {
		texts[i] = to.String()
	}
	slices.Sort(texts)
	return Targets{strings.Join(slices.Compact(texts), " ")}
}

// targets returns all addresses to which the port is forwarded.
func (p Publication) targets() []netip.AddrPort {
	all := []netip.AddrPort{p.To}
	for text := range strings.FieldsSeq(p.Also.text) {
		to, _ := netip.ParseAddrPort(text) // validate refuses an invalid one
		all = append(all, to)
	}
	return all
}

// sharedMap returns the map of ports with several targets: bucket . protocol . port : address . port. The
// bucket comes first, because nft cannot parse its own listing of a rule with a mask elsewhere in the key.
func (n *Network) sharedMap() *nftables.Set {
	m := n.portMap()
	m.Name = "shared"
	m.KeyType = nftables.MustConcatSetType(nftables.TypeInetService, nftables.TypeInetProto, nftables.TypeInetService)
	return m
}

// sharedElements returns the elements of sharedMap for a publication; none if it has one target.
func sharedElements(p Publication) (made []nftables.SetElement) {
	targets := p.targets()
	if len(targets) == 1 {
		return nil
	}
	for bucket := range buckets {
		e := elements([]Publication{{Protocol: p.Protocol, Port: p.Port, To: targets[bucket%len(targets)]}})[0]
		e.Key = append([]byte{0, byte(bucket << 1), 0, 0}, e.Key...)
		made = append(made, e)
	}
	return made
}

// lookUpShared does the same as lookUp for sharedMap.
func lookUpShared(shared *nftables.Set) []expr.Any {
	mask := []byte{0, bucketMask}
	return append([]expr.Any{
		&expr.Payload{DestRegister: first, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2},
		&expr.Bitwise{SourceRegister: first, DestRegister: first, Len: 2, Mask: mask, Xor: []byte{0, 0}},
	}, lookUpFrom(second, shared)...)
}

// sharedIn reads the elements of sharedMap by port. The table of an earlier version has no such map.
func (n *Network) sharedIn(conn *nftables.Conn) map[gate][]nftables.SetElement {
	found, _ := dump.Elements(conn, n.sharedMap())
	byGate := map[gate][]nftables.SetElement{}
	for _, e := range found {
		if p, ok := publicationOf(e); ok {
			byGate[p.gate()] = append(byGate[p.gate()], e)
		}
	}
	return byGate
}

// others returns the targets of elements, except one.
func others(all []nftables.SetElement, except netip.AddrPort) Targets {
	var targets []netip.AddrPort
	for _, e := range all {
		if p, _ := publicationOf(e); p.To != except {
			targets = append(targets, p.To)
		}
	}
	return TargetsOf(targets...)
}

// collectBuckets returns the elements of sharedMap for all publications.
func collectBuckets(all []Publication, bucketsOf func(Publication) []nftables.SetElement) (made []nftables.SetElement) {
	for _, p := range all {
		made = append(made, bucketsOf(p)...)
	}
	return made
}

// Available returns the error that Sync would return because another owner or a process has the port.
func (p *Publisher) Available(want Publication) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.loadLocked(); err != nil {
		return err
	}
	if there := p.all[want.gate()]; there != nil {
		return there.refuse(want)
	}
	held, err := hold(want.gate())
	if err == nil {
		release(held)
	}
	return err
}
