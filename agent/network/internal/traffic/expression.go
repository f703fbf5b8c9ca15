package traffic

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
)

// Priorities of chains, ahead of the usual ones of firewalls and of br_netfilter.
const (
	beforeBridging = -250
	beforeDNAT     = -120
	beforeFilter   = -20
	beforeSNAT     = 80
)

// register is the first register of values and keys. Each has registerSize bytes, and longer values use several.
const (
	register     = unix.NFT_REG32_00
	registerSize = 4
)

type (
	rule  = ruleset.Rule
	rules []rule
)

func join(parts ...rule) rule { return slices.Concat(parts...) }

func (r *rules) add(parts ...rule) { *r = append(*r, join(parts...)) }

func filterChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority, all rules) ruleset.Chain {
	return ruleset.Chain{
		Name:     name,
		Type:     nftables.ChainTypeFilter,
		Hook:     hook,
		Priority: priority,
		Rules:    all,
	}
}

func natChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority, all rules) ruleset.Chain {
	chain := filterChain(name, hook, priority, all)
	chain.Type = nftables.ChainTypeNAT
	return chain
}

func newSet(name string, key ...nftables.SetDatatype) *ruleset.Set {
	set := nftables.Set{Name: name, KeyType: key[0]}
	if len(key) > 1 {
		set.KeyType = nftables.MustConcatSetType(key...)
	} else if key[0] == nftables.TypeIFName {
		set.KeyByteOrder = binaryutil.NativeEndian // otherwise nft lists empty names
	}
	return ruleset.NewSet(set)
}

func addressKey(addr netip.Addr) string { return string(addr.AsSlice()) }

func broadcastKey(subnet netip.Prefix) string {
	addr := subnet.Addr().AsSlice()
	for i, mask := range net.CIDRMask(subnet.Bits(), 32) {
		addr[i] |= ^mask
	}
	return string(addr)
}

func nameKey(name string) string { return name + string(make([]byte, unix.IFNAMSIZ-len(name))) }

// padKey fills a part of a key up to whole registers.
func padKey(part []byte) string {
	return string(part) + string(make([]byte, -len(part)&(registerSize-1)))
}

// field is a property of a packet.
type field struct {
	size uint32
	load func(register uint32) expr.Any
}

func header(base expr.PayloadBase, offset, size uint32) field {
	return field{size, func(r uint32) expr.Any {
		return &expr.Payload{DestRegister: r, Base: base, Offset: offset, Len: size}
	}}
}

func meta(key expr.MetaKey, size uint32) field {
	return field{size, func(r uint32) expr.Any { return &expr.Meta{Key: key, Register: r} }}
}

func connection(key expr.CtKey) field {
	return field{4, func(r uint32) expr.Any { return &expr.Ct{Key: key, Register: r} }}
}

func senderMAC() field        { return header(expr.PayloadBaseLLHeader, 6, 6) }
func arpSender() field        { return header(expr.PayloadBaseNetworkHeader, 14, 4) }
func sender() field           { return header(expr.PayloadBaseNetworkHeader, 12, 4) }
func receiver() field         { return header(expr.PayloadBaseNetworkHeader, 16, 4) }
func receiverPort() field     { return header(expr.PayloadBaseTransportHeader, 2, 2) }
func icmpType() field         { return header(expr.PayloadBaseTransportHeader, 0, 1) }
func inputName() field        { return meta(expr.MetaKeyIIFNAME, unix.IFNAMSIZ) }
func outputName() field       { return meta(expr.MetaKeyOIFNAME, unix.IFNAMSIZ) }
func transport() field        { return meta(expr.MetaKeyL4PROTO, 1) }
func packetType() field       { return meta(expr.MetaKeyPKTTYPE, 1) }
func originalReceiver() field { return connection(expr.CtKeyDST) }

func (f field) is(value string) rule {
	return rule{f.load(register), &expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: []byte(value)}}
}

func (f field) isByte(value byte) rule { return f.is(string([]byte{value})) }

func (f field) compareMasked(mask []byte, op expr.CmpOp, value []byte) rule {
	return rule{
		f.load(register),
		&expr.Bitwise{
			SourceRegister: register,
			DestRegister:   register,
			Len:            f.size,
			Mask:           mask,
			Xor:            make([]byte, f.size),
		},
		&expr.Cmp{Op: op, Register: register, Data: value},
	}
}

func (f field) within(p netip.Prefix) rule {
	return f.compareMasked(net.CIDRMask(p.Bits(), 32), expr.CmpOpEq, p.Masked().Addr().AsSlice())
}

func (f field) outside(all []netip.Prefix) (r rule) {
	for _, p := range all {
		r = append(r, f.compareMasked(net.CIDRMask(p.Bits(), 32), expr.CmpOpNeq, p.Masked().Addr().AsSlice())...)
	}
	return r
}

func (f field) hasAny(bits uint32) rule {
	return f.compareMasked(binary.NativeEndian.AppendUint32(nil, bits), expr.CmpOpNeq, make([]byte, f.size))
}

// carries matches frames by their EtherType.
func carries(protocol uint16) rule {
	return meta(expr.MetaKeyPROTOCOL, 2).is(string(binary.BigEndian.AppendUint16(nil, protocol)))
}

func isEstablished() rule {
	return connection(expr.CtKeySTATE).hasAny(expr.CtStateBitESTABLISHED | expr.CtStateBitRELATED)
}

func isInvalid() rule { return connection(expr.CtKeySTATE).hasAny(expr.CtStateBitINVALID) }

func isTranslated() rule {
	const dstNAT = 1 << 5 // IPS_DST_NAT
	return connection(expr.CtKeySTATUS).hasAny(dstNAT)
}

// oneIn matches with the probability 1/n.
func oneIn(n int) rule {
	if n == 1 {
		return nil
	}
	return rule{
		&expr.Numgen{Register: register, Modulus: uint32(n), Type: unix.NFT_NG_RANDOM},
		&expr.Cmp{Op: expr.CmpOpEq, Register: register, Data: make([]byte, registerSize)},
	}
}

func loadKey(key ...field) (r rule) {
	next := uint32(register)
	for _, f := range key {
		r = append(r, f.load(next))
		next += (f.size + registerSize - 1) / registerSize
	}
	return r
}

func in(s *ruleset.Set, key ...field) rule {
	return append(loadKey(key...), &expr.Lookup{SourceRegister: register, SetName: s.Name()})
}

func notIn(s *ruleset.Set, key ...field) rule {
	return append(loadKey(key...), &expr.Lookup{SourceRegister: register, SetName: s.Name(), Invert: true})
}

func accept() rule           { return rule{&expr.Verdict{Kind: expr.VerdictAccept}} }
func drop() rule             { return rule{&expr.Verdict{Kind: expr.VerdictDrop}} }
func goTo(chain string) rule { return rule{&expr.Verdict{Kind: expr.VerdictGoto, Chain: chain}} }

// reject answers TCP with a reset, because the kernel limits the rate of ICMP errors.
func reject() rules {
	const portUnreachable = 3
	return rules{
		join(transport().isByte(unix.IPPROTO_TCP), rule{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}}),
		{&expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable}},
	}
}

// translateTo replaces an address of a connection by the one in the register.
func translateTo(kind expr.NATType) expr.Any {
	return &expr.NAT{Type: kind, Family: unix.NFPROTO_IPV4, RegAddrMin: register}
}
