package e2e_test

import (
	"slices"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestPaths_BesideAVPN gives both ends of a tunnel a route for 10.0.0.0/8 that leads nowhere.
func TestPaths_BesideAVPN(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newPathSite(t, "", "")
	a, b := s.light[0], s.light[1]
	s.setSwitchRules(dropForeign)
	s.startAgent(a)
	s.startAgent(b)
	s.awaitPath(a, b, "WireGuard")
	for _, l := range s.light {
		check(t, l.on("sh", "-c", "ip link add vpn0 up type bridge && ip route add 10.0.0.0/8 dev vpn0").Run())
		defer func() { check(t, l.on("ip", "link", "delete", "vpn0").Run()) }()
	}
	s.launchOn(a, b)
	s.transfer(a, b, 1)
	tunnels := a.tunnelProcesses() // none if the kernel has WireGuard
	testproc.SignalAll(tunnels, syscall.SIGTERM)
	for _, pid := range tunnels {
		until(t, "muster-tunnel ends at SIGTERM", func() bool { return !slices.Contains(a.tunnelProcesses(), pid) })
	}
	s.transfer(b, a, 1)
	s.awaitPath(a, b, "WireGuard")
}
