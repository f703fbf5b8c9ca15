package dump

import (
	"encoding/binary"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// rulesetAttempts is low, because listing a large set takes seconds, and each change of rules triggers another repair.
const rulesetAttempts = 3

// repeatRuleset calls list until the ruleset has not changed meanwhile. The library hides the kernel's mark of an
// interrupted listing.
func repeatRuleset[T any](list func() (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		before := Generation()
		result, err := list()
		if attempt == rulesetAttempts || Generation() == before {
			return result, err
		}
	}
}

// Tables returns the tables of a family.
func Tables(conn *nftables.Conn, family nftables.TableFamily) ([]*nftables.Table, error) {
	return repeatRuleset(func() ([]*nftables.Table, error) { return conn.ListTablesOfFamily(family) })
}

// Chains returns the chains of all tables.
func Chains(conn *nftables.Conn) ([]*nftables.Chain, error) { return repeatRuleset(conn.ListChains) }

// Rules returns the rules of a chain.
func Rules(conn *nftables.Conn, table *nftables.Table, chain *nftables.Chain) ([]*nftables.Rule, error) {
	return repeatRuleset(func() ([]*nftables.Rule, error) { return conn.GetRules(table, chain) })
}

// Elements returns the elements of a set.
func Elements(conn *nftables.Conn, set *nftables.Set) ([]nftables.SetElement, error) {
	return repeatRuleset(func() ([]nftables.SetElement, error) { return conn.GetSetElements(set) })
}

// Generation returns the generation number of the kernel's ruleset; 0: unknown.
func Generation() uint32 {
	const kind = unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETGEN
	const answer = unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWGEN
	request := nl.NewNetlinkRequest(kind, 0)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: unix.AF_UNSPEC, Version: nl.NFNETLINK_V0})
	messages, err := request.Execute(unix.NETLINK_NETFILTER, answer)
	if err != nil || len(messages) != 1 || len(messages[0]) < 4 {
		return 0
	}
	attributes, err := nl.ParseRouteAttrAsMap(messages[0][4:])
	if id := attributes[unix.NFTA_GEN_ID].Value; err == nil && len(id) == 4 {
		return binary.BigEndian.Uint32(id)
	}
	return 0
}
