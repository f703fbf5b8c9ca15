package network

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/model"
)

// Registers of the rule that looks up a port. The key, protocol and port, and the result, address and port, begin at
// the same register.
const (
	wide   = unix.NFT_REG_1
	first  = unix.NFT_REG32_00
	second = unix.NFT_REG32_00 + 1
)

// ports returns the table of published ports. The masquerading table is separate, because it is replaced when its rules
// change.
func (n *Network) ports() *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "muster-" + n.Bridge() + "-ports"}
}

// portMap returns the map in the table: protocol . port : address . port.
func (n *Network) portMap() *nftables.Set {
	return &nftables.Set{
		Table: n.ports(), Name: "ports", IsMap: true, Concatenation: true,
		KeyType:  nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService),
		DataType: nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetService),
	}
}

// forwardPorts forwards exactly the ports in all. gone lists ports that are no longer forwarded: their UDP flows are
// removed from the kernel's connection tracking. more: a port is added. CONFLICT: more is set, and no instance runs on
// this node.
func (n *Network) forwardPorts(all, gone []Publication, more bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if more {
		_, there, err := n.beside()
		if err != nil {
			return err
		}
		if !there {
			return model.Errorf(model.Conflict, "no instance runs on this node that a port could be forwarded to: start the instance first")
		}
	}
	before := n.want
	n.want.ports, n.want.knowsPorts, n.done.generation = all, true, 0
	var err error
	if more {
		err = n.forward()
	}
	if err == nil {
		_, err = n.settleTables()
	}
	if err != nil {
		n.want, n.done.generation = before, 0
		return fmt.Errorf("forward the node ports: %w", err)
	}
	_ = n.settleTraffic() // for the fallback; Repair retries and reports the error
	ended := datagramPortsOf(gone)
	for port := range datagramPortsOf(all) {
		delete(ended, port) // queuePorts has removed the flows to targets that the port no longer has
	}
	if len(ended) > 0 {
		forgetFlows(forwardedFlows(ended))
	}
	return nil
}

// beside returns the networks of the bridge, which contain the node's instances, and whether the bridge exists.
func (n *Network) beside() (all []netip.Prefix, there bool, err error) {
	all, there, err = n.addresses()
	for i := range all {
		all[i] = all[i].Masked()
	}
	return all, there, err
}

// addresses returns the addresses of the bridge with their networks, and whether the bridge exists.
func (n *Network) addresses() (all []netip.Prefix, there bool, err error) {
	link, err := n.findBridge()
	if link == nil {
		return nil, false, err
	}
	addrs, err := dump.Addresses(link, netlink.FAMILY_V4)
	if err != nil {
		return nil, false, fmt.Errorf("list the addresses of bridge %s: %w", n.Bridge(), err)
	}
	for _, addr := range addrs {
		all = append(all, prefixOf(addr.IPNet))
	}
	return all, true, nil
}

// portsFit reports whether the rules of the table are complete and were made for these networks.
func (n *Network) portsFit(conn *nftables.Conn, beside []netip.Prefix) bool {
	counts := map[string]int{"prerouting": 2 + len(n.limits()), "output": 2, postrouting: 1 + len(beside), "raw": 1}
	for name, want := range counts {
		rules, err := dump.Rules(conn, n.ports(), &nftables.Chain{Name: name, Table: n.ports()})
		if err != nil || len(rules) != want || !allHave(rules, n.noteOf(beside)) {
			return false
		}
	}
	return true
}

// noteOf returns the comment of the rules. It changes with everything that they are made of.
func (n *Network) noteOf(beside []netip.Prefix) []byte {
	note := fmt.Sprint("muster ", beside)
	if limits := n.limits(); len(limits) > 0 {
		sum := sha256.Sum256(fmt.Append(nil, limits))
		note += " " + hex.EncodeToString(sum[:8])
	}
	return userdata.AppendString(nil, userdata.TypeComment, note)
}

// elements returns the elements of portMap for publications.
func elements(all []Publication) []nftables.SetElement {
	var made []nftables.SetElement
	for _, p := range all {
		value := make([]byte, 8)
		copy(value, p.To.Addr().AsSlice())
		binary.BigEndian.PutUint16(value[4:], p.To.Port())
		made = append(made, nftables.SetElement{Key: p.gate().key(), Val: value, Comment: p.comment()})
	}
	return made
}

// keys removes the values of elements in place, because the kernel deletes elements by their key.
func keys(all []nftables.SetElement) []nftables.SetElement {
	for i := range all {
		all[i] = nftables.SetElement{Key: all[i].Key}
	}
	return all
}

// key returns protocol . port in the kernel's encoding.
func (g gate) key() []byte {
	key := make([]byte, 8)
	key[0] = unix.IPPROTO_TCP
	if g.protocol == model.UDP {
		key[0] = unix.IPPROTO_UDP
	}
	binary.BigEndian.PutUint16(key[4:], uint16(g.port))
	return key
}

// led returns the ports that the kernel forwards now.
func (n *Network) led() ([]Publication, error) {
	conn, err := nftables.New()
	if err != nil {
		return nil, ifSupported(err)
	}
	tables, err := dump.Tables(conn, nftables.TableFamilyIPv4)
	if err != nil {
		return nil, ifSupported(err)
	}
	if !slices.ContainsFunc(tables, func(t *nftables.Table) bool { return t.Name == n.ports().Name }) {
		return n.anchoredPorts(), nil
	}
	return n.ledIn(conn, n.sharedIn(conn))
}

// ledIn reads the forwarded ports from the table, which must exist.
func (n *Network) ledIn(conn *nftables.Conn, shared map[gate][]nftables.SetElement) ([]Publication, error) {
	found, err := dump.Elements(conn, n.portMap())
	if err != nil {
		return nil, fmt.Errorf("read the forwarded ports from the nftables table %s: %w", n.ports().Name, err)
	}
	var all []Publication
	for _, e := range found {
		if p, ok := publicationOf(e); ok {
			p.Also = others(shared[p.gate()], p.To)
			all = append(all, p)
		}
	}
	return all, nil
}

// publicationOf reads an element of portMap or sharedMap.
func publicationOf(e nftables.SetElement) (Publication, bool) {
	if len(e.Key) < 8 || len(e.Val) < 6 {
		return Publication{}, false
	}
	e.Key = e.Key[len(e.Key)-8:] // without a bucket
	p := Publication{Protocol: model.TCP, Port: int(binary.BigEndian.Uint16(e.Key[4:]))}
	p.readComment(e.Comment)
	if e.Key[0] == unix.IPPROTO_UDP {
		p.Protocol = model.UDP
	}
	p.To = netip.AddrPortFrom(netip.AddrFrom4([4]byte(e.Val[:4])), binary.BigEndian.Uint16(e.Val[4:]))
	return p, true
}

// postrouting is the name of the chain that masquerades, in both tables.
const postrouting = "postrouting"

// addPorts creates the table with its maps and chains, and replaces an existing one.
func (n *Network) addPorts(conn *transaction, ports, shared *nftables.Set, beside []netip.Prefix) error {
	table := conn.renew(ports.Table)
	if err := errors.Join(conn.AddSet(ports, nil), conn.AddSet(shared, nil)); err != nil {
		return err
	}
	chain := func(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority *nftables.ChainPriority) *nftables.Chain {
		return conn.AddChain(&nftables.Chain{Name: name, Table: table, Type: kind, Hooknum: hook, Priority: priority})
	}
	note := n.noteOf(beside)
	rule := func(c *nftables.Chain, exprs ...[]expr.Any) {
		conn.AddRule(&nftables.Rule{Table: table, Chain: c, Exprs: slices.Concat(exprs...), UserData: note})
	}
	others := chain("prerouting", nftables.ChainTypeNAT, nftables.ChainHookPrerouting, nftables.ChainPriorityNATDest)
	for _, l := range n.limits() {
		exprs, err := n.refuse(conn, l)
		if err != nil {
			return err
		}
		rule(others, exprs)
	}
	rule(others, toThisNode(), lookUpShared(shared))
	rule(others, toThisNode(), lookUp(ports))
	itself := chain("output", nftables.ChainTypeNAT, nftables.ChainHookOutput, nftables.ChainPriorityNATDest)
	rule(itself, toThisNode(), lookUpShared(shared))
	rule(itself, toThisNode(), lookUp(ports))
	back := chain(postrouting, nftables.ChainTypeNAT, nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource)
	for _, exprs := range n.returnRules(beside) {
		rule(back, exprs)
	}
	raw := chain("raw", nftables.ChainTypeFilter, nftables.ChainHookPrerouting, nftables.ChainPriorityRaw)
	rule(raw, n.loopbackGuard())
	return nil
}

// returnRules masquerade forwarded connections from the node's loopback and from instances on the bridge, so that
// answers return through the node.
func (n *Network) returnRules(beside []netip.Prefix) (all [][]expr.Any) {
	toBridge := interfaceIs(expr.MetaKeyOIFNAME, n.Bridge())
	for _, sender := range append([]netip.Prefix{loopback()}, beside...) {
		all = append(all, slices.Concat(toBridge, wasLed(), from(sender), []expr.Any{&expr.Masq{}}))
	}
	return all
}

// loopbackGuard drops packets of instances to the node's loopback, which route_localnet would admit.
func (n *Network) loopbackGuard() []expr.Any {
	return slices.Concat(interfaceIs(expr.MetaKeyIIFNAME, n.Bridge()), to(loopback()),
		[]expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}})
}

func loopback() netip.Prefix { return netip.MustParsePrefix("127.0.0.0/8") }

// toThisNode matches packets to one of the node's own addresses.
func toThisNode() []expr.Any {
	return []expr.Any{
		&expr.Fib{Register: wide, ResultADDRTYPE: true, FlagDADDR: true},
		&expr.Cmp{Op: expr.CmpOpEq, Register: wide, Data: binaryutil.NativeEndian.PutUint32(unix.RTN_LOCAL)},
	}
}

// lookUp redirects a packet to the destination in the map for its protocol and port. Other packets continue unchanged.
func lookUp(ports *nftables.Set) []expr.Any { return lookUpFrom(first, ports) }

// lookUpFrom does the same as lookUp for a key in which the protocol is in this register.
func lookUpFrom(register uint32, ports *nftables.Set) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: register},
		&expr.Payload{DestRegister: register + 1, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
		&expr.Lookup{SourceRegister: wide, DestRegister: wide, IsDestRegSet: true, SetName: ports.Name, SetID: ports.ID},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: first, RegProtoMin: second},
	}
}

func interfaceIs(key expr.MetaKey, name string) []expr.Any {
	data := make([]byte, unix.IFNAMSIZ)
	copy(data, name)
	return []expr.Any{&expr.Meta{Key: key, Register: wide}, &expr.Cmp{Op: expr.CmpOpEq, Register: wide, Data: data}}
}

// wasLed matches packets whose destination was rewritten.
func wasLed() []expr.Any {
	const dstNAT = 1 << 5 // IPS_DST_NAT
	return []expr.Any{
		&expr.Ct{Key: expr.CtKeySTATUS, Register: wide},
		&expr.Bitwise{SourceRegister: wide, DestRegister: wide, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(dstNAT), Xor: make([]byte, 4)},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: wide, Data: make([]byte, 4)},
	}
}
