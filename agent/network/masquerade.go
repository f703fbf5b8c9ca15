package network

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/userdata"
	"golang.org/x/sys/unix"
)

// masquerade configures whose addresses are replaced by the node's, and for which destinations they are not.
type masquerade struct {
	own    netip.Prefix
	inside []netip.Prefix // the cluster's networks
}

// Masquerade gives packets from the network own the node's address when they leave the cluster. inside lists the
// networks of the cluster. The rules exist while the bridge does: they are added now, or as soon as the bridge is
// created. They have a separate table of nftables; no other table is changed.
func (n *Network) Masquerade(own netip.Prefix, inside []netip.Prefix) error {
	return n.setMasquerade(&masquerade{own: own.Masked(), inside: inside})
}

// Unmasquerade removes the rules that Masquerade added.
func (n *Network) Unmasquerade() error { return n.setMasquerade(nil) }

func (n *Network) setMasquerade(m *masquerade) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if before := n.want.masquerade; !n.want.knowsMasquerade || (m == nil) != (before == nil) || m != nil && !bytes.Equal(m.note(), before.note()) {
		n.want.masquerade, n.want.knowsMasquerade, n.done.generation = m, true, 0
		_ = n.settleTraffic() // for the fallback; Repair retries and reports the error
	}
	err, _ := n.settleTables()
	return err
}

// table returns the masquerading table. Its name contains the bridge's, so that two agents in one network namespace
// have separate tables.
func (n *Network) table() *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "muster-" + n.Bridge()}
}

func allHave(rules []*nftables.Rule, note []byte) bool {
	return !slices.ContainsFunc(rules, func(r *nftables.Rule) bool { return !bytes.Equal(r.UserData, note) })
}

// ifSupported returns nil for the errors of a kernel without nftables, which has no tables to list.
func ifSupported(err error) error {
	if err == nil {
		return nil
	}
	for _, not := range []error{unix.EPROTONOSUPPORT, unix.EAFNOSUPPORT, unix.EOPNOTSUPP, unix.EINVAL} {
		if errors.Is(err, not) {
			return nil
		}
	}
	return fmt.Errorf("list the tables of nftables: %w", err)
}

// note returns the comment of the rules. It contains a hash of m, so that outdated rules are recognised.
func (m *masquerade) note() []byte {
	sum := sha256.Sum256(fmt.Append(nil, m.own, m.inside))
	return userdata.AppendString(nil, userdata.TypeComment, "muster "+hex.EncodeToString(sum[:8]))
}

// rules returns the rules of the chain: `ip saddr OWN ip daddr P return` for each network P of inside,
// then `ip saddr OWN masquerade`.
func (m *masquerade) rules() [][]expr.Any {
	var all [][]expr.Any
	for _, p := range m.inside {
		all = append(all, append(append(from(m.own), to(p)...), &expr.Verdict{Kind: expr.VerdictReturn}))
	}
	return append(all, append(from(m.own), &expr.Masq{}))
}

// from and to match packets by source and destination address.
func from(p netip.Prefix) []expr.Any { return match(12, p) }
func to(p netip.Prefix) []expr.Any   { return match(16, p) }

func match(offset uint32, p netip.Prefix) []expr.Any {
	return []expr.Any{
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: net.IPv4len},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: net.IPv4len, Mask: net.CIDRMask(p.Bits(), 32), Xor: make([]byte, net.IPv4len)},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: p.Masked().Addr().AsSlice()},
	}
}
