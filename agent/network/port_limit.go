package network

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// portLimit lists the published ports that other hosts reach at one address only.
type portLimit struct {
	at    netip.Addr
	gates []gate
}

func (l portLimit) String() string { return fmt.Sprint(l.at, " ", l.gates) }

// limits returns the limits of the desired ports in a fixed order.
func (n *Network) limits() (all []portLimit) {
	gates := map[netip.Addr][]gate{}
	for _, p := range n.want.ports {
		if p.At.IsValid() {
			gates[p.At] = append(gates[p.At], p.gate())
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(gates), netip.Addr.Compare) {
		slices.SortFunc(gates[at], func(a, b gate) int { return strings.Compare(a.String(), b.String()) })
		all = append(all, portLimit{at, gates[at]})
	}
	return all
}

// refuse matches packets of other hosts to these ports at other addresses, and exempts them from forwarding. They reach
// the socket that holds the port, which does not listen. Packets from the bridge are those of instances.
func (n *Network) refuse(conn *transaction, l portLimit) ([]expr.Any, error) {
	gates := &nftables.Set{
		Table: n.ports(), Anonymous: true, Constant: true, Concatenation: true,
		KeyType: nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService),
	}
	var members []nftables.SetElement
	for _, g := range l.gates {
		members = append(members, nftables.SetElement{Key: g.key()})
	}
	if err := conn.AddSet(gates, members); err != nil {
		return nil, err
	}
	exprs := interfaceIs(expr.MetaKeyIIFNAME, n.Bridge())
	exprs[len(exprs)-1].(*expr.Cmp).Op = expr.CmpOpNeq // interfaceIs ends with a comparison
	if !l.at.IsLoopback() {
		exprs = append(exprs,
			&expr.Payload{DestRegister: wide, Base: expr.PayloadBaseNetworkHeader, Offset: 16, Len: 4},
			&expr.Cmp{Op: expr.CmpOpNeq, Register: wide, Data: l.at.AsSlice()})
	}
	return append(exprs,
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: first},
		&expr.Payload{DestRegister: second, Base: expr.PayloadBaseTransportHeader, Offset: 2, Len: 2},
		&expr.Lookup{SourceRegister: wide, SetName: gates.Name, SetID: gates.ID},
		&expr.Verdict{Kind: expr.VerdictReturn},
	), nil
}

// separator stands between owner and address in the comment of an element.
const separator = "@"

// comment returns what the key and the value of an element do not contain.
func (p Publication) comment() string {
	if !p.At.IsValid() {
		return p.Owner
	}
	return p.Owner + separator + p.At.String()
}

func (p *Publication) readComment(text string) {
	owner, at, _ := strings.Cut(text, separator)
	p.Owner = owner
	p.At, _ = netip.ParseAddr(at) // zero if there is none
}
