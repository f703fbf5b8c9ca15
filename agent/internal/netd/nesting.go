package netd

import (
	"net"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/net/nameserver"
)

// addNestedAddress adds nameserver.NestedAddress to the loopback of this thread's network namespace.
func addNestedAddress() error {
	at := &netlink.Addr{IPNet: netlink.NewIPNet(net.ParseIP(nameserver.NestedAddress)), Scope: unix.RT_SCOPE_HOST}
	return netlink.AddrReplace(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}, at)
}

// nestingChains lead the queries of an instance and of its containers to the sockets at nameserver.NestedAddress. They
// drop those of its neighbours, which may see other names.
func nestingChains() []chain {
	ofInstance := translationRules(nameserver.Address, nameserver.NestedAddress)
	ofContainers := translationRules(nameserver.NestedAddress, nameserver.NestedAddress)
	dropNeighbours := append(matchAddress(destinationAddress, nameserver.NestedAddress),
		&expr.Meta{Key: expr.MetaKeyIIFNAME, Register: 1},
		&expr.Cmp{Register: 1, Data: []byte("eth0\x00")},
		&expr.Verdict{Kind: expr.VerdictDrop},
	)
	return []chain{
		natChain("translate", nftables.ChainHookOutput, slices.Concat(ofInstance, ofContainers)),
		natChain("containers", nftables.ChainHookPrerouting, ofContainers),
		rawChain("neighbours", nftables.ChainHookPrerouting, [][]expr.Any{dropNeighbours}),
	}
}
