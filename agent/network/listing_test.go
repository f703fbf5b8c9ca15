package network_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/muster-cloud/muster/agent/network"
)

// TestListings_AreRepeated has more addresses than fit into one message of the kernel, and keeps changing one.
func TestListings_AreRepeated(t *testing.T) {
	_, prefix := open(t)
	lan(t, prefix)
	link, err := netlink.LinkByName("lan0")
	if err != nil {
		t.Fatal(err)
	}
	address := func(k int) *netlink.Addr {
		return &netlink.Addr{IPNet: netlink.NewIPNet(net.ParseIP(fmt.Sprint("192.0.2.", k)))}
	}
	for k := range 200 {
		_ = netlink.AddrAdd(link, address(k))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var changing sync.WaitGroup
	defer changing.Wait()
	defer cancel()
	changing.Go(func() {
		for ctx.Err() == nil {
			_ = netlink.AddrAdd(link, address(250))
			_ = netlink.AddrDel(link, address(250))
		}
	})
	for range 50 {
		if found, err := network.HostAddresses(); len(found) <= 200 {
			t.Fatalf("%d addresses: %v", len(found), err)
		}
	}
}
