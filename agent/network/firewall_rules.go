package network

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
)

// decidedIn reports whether the chains of a table have a rule about forwarded packets of instances. An administrator
// has then decided about them, and the firewall is not reported.
func (n *Network) decidedIn(conn *nftables.Conn, table []*nftables.Chain) bool {
	raw, jumps := map[string][]byte{}, chainJumps{}
	var forward, others []string
	for _, c := range table {
		raw[c.Name] = rawRules(c)
		for _, to := range table {
			target := nl.NewRtAttr(unix.NFTA_VERDICT_CHAIN, nl.ZeroTerminated(to.Name)).Serialize()
			if bytes.Contains(raw[c.Name], target) {
				jumps[c.Name] = append(jumps[c.Name], to.Name)
			}
		}
		if c.Hooknum != nil && *c.Hooknum == *nftables.ChainHookForward {
			forward = append(forward, c.Name)
		} else if c.Hooknum != nil {
			others = append(others, c.Name)
		}
	}
	// Jumps in verdict maps are not seen, so a chain counts unless only other hooks are known to reach it.
	forwarded, elsewhere := jumps.reach(forward...), jumps.reach(others...)
	return slices.ContainsFunc(table, func(c *nftables.Chain) bool {
		if elsewhere[c.Name] && !forwarded[c.Name] {
			return false
		}
		rules, err := dump.Rules(conn, c.Table, c)
		if err != nil { // a single expression that the library cannot decode makes the whole chain unreadable
			return bytes.Contains(raw[c.Name], []byte(n.Bridge()))
		}
		return slices.ContainsFunc(rules, n.names)
	})
}

// decidedInLegacy is decidedIn for the output of iptables -S.
func (n *Network) decidedInLegacy(rules string) bool {
	jumps, deciding := chainJumps{}, []string{}
	for line := range strings.Lines(rules) {
		words := strings.Fields(line)
		if len(words) < 2 || words[0] != "-A" {
			continue
		}
		chain, target, bridge, addresses := words[1], "", false, false
		for i, word := range words[:len(words)-1] {
			switch value := words[i+1]; word {
			case "-j", "-g":
				target = value
			case "-i", "-o":
				name, wild := strings.CutSuffix(value, "+")
				bridge = bridge || name == n.Bridge() || wild && strings.HasPrefix(n.Bridge(), name)
			case "-s", "-d":
				prefix, err := netip.ParsePrefix(value)
				addresses = addresses || err == nil && prefix.Bits() > 0 && prefix.Contains(n.firewall.machines)
			}
		}
		jumps[chain] = append(jumps[chain], target)
		if bridge || addresses && target != "DROP" && target != "REJECT" {
			deciding = append(deciding, chain)
		}
	}
	forwarded := jumps.reach("FORWARD")
	return slices.ContainsFunc(deciding, func(chain string) bool { return forwarded[chain] })
}

// chainJumps maps the name of a chain to the targets of its rules.
type chainJumps map[string][]string

// reach returns the given chains and all chains that they lead to.
func (j chainJumps) reach(from ...string) map[string]bool {
	reached := map[string]bool{}
	for queue := slices.Clone(from); len(queue) > 0; queue = queue[1:] {
		if !reached[queue[0]] {
			reached[queue[0]] = true
			queue = append(queue, j[queue[0]]...)
		}
	}
	return reached
}

func namesOf(chains []*nftables.Chain) (names []string) {
	for _, c := range chains {
		names = append(names, c.Name)
	}
	return names
}

// rawRules returns the kernel's encoding of a chain's rules, in which names are plain text; nil: it cannot be read.
func rawRules(c *nftables.Chain) []byte {
	const subsystem = unix.NFNL_SUBSYS_NFTABLES << 8
	request := nl.NewNetlinkRequest(subsystem|unix.NFT_MSG_GETRULE, unix.NLM_F_DUMP)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: byte(c.Table.Family), Version: nl.NFNETLINK_V0})
	request.AddData(nl.NewRtAttr(unix.NFTA_RULE_TABLE, nl.ZeroTerminated(c.Table.Name)))
	request.AddData(nl.NewRtAttr(unix.NFTA_RULE_CHAIN, nl.ZeroTerminated(c.Name)))
	messages, _ := request.Execute(unix.NETLINK_NETFILTER, subsystem|unix.NFT_MSG_NEWRULE)
	return bytes.Join(messages, nil)
}

// refuses reports whether a rule drops or rejects the packets that it matches.
func refuses(rule *nftables.Rule) bool {
	return slices.ContainsFunc(rule.Exprs, func(e expr.Any) bool {
		switch e := e.(type) {
		case *expr.Verdict:
			return e.Kind == expr.VerdictDrop
		case *expr.Target: // written by iptables-nft
			return e.Name == "REJECT"
		}
		_, rejects := e.(*expr.Reject)
		return rejects
	})
}

// names reports whether a rule matches the bridge, or matches the instances' addresses and does not refuse them.
func (n *Network) names(rule *nftables.Rule) bool {
	byName, byAddr, mask := false, false, []byte(nil)
	for _, e := range rule.Exprs {
		switch e := e.(type) {
		case *expr.Meta:
			byName, byAddr = e.Key == expr.MetaKeyIIFNAME || e.Key == expr.MetaKeyOIFNAME, false
		case *expr.Payload:
			byName, mask = false, nil
			byAddr = e.Base == expr.PayloadBaseNetworkHeader && (e.Offset == 12 || e.Offset == 16)
		case *expr.Bitwise:
			mask = e.Mask
		case *expr.Cmp:
			matches := byName && n.isBridge(e.Data) || byAddr && n.isHere(e.Data, mask) && !refuses(rule)
			if matches && e.Op == expr.CmpOpEq {
				return true
			}
		}
	}
	return false
}

// isBridge reports whether an interface name in a rule matches the bridge. A name that ends in * is stored without a
// final zero byte.
func (n *Network) isBridge(data []byte) bool {
	name, _, whole := bytes.Cut(data, []byte{0})
	return len(name) > 0 && (string(name) == n.Bridge() || !whole && strings.HasPrefix(n.Bridge(), string(name)))
}

// isHere reports whether a network in a rule contains the instances' network.
func (n *Network) isHere(data, mask []byte) bool {
	if len(data) == 0 || len(data) > 4 || !n.firewall.machines.IsValid() {
		return false
	}
	bits := 8 * len(data)
	if len(mask) == 4 {
		bits = 0
		for _, b := range mask {
			for ; b&0x80 != 0; b <<= 1 {
				bits++
			}
		}
	}
	addr := netip.AddrFrom4([4]byte(append(slices.Clone(data), make([]byte, 4-len(data))...)))
	return bits > 0 && netip.PrefixFrom(addr, bits).Masked().Contains(n.firewall.machines)
}
