//go:build linux && !client

package joinhost

import (
	"net/netip"

	"github.com/muster-cloud/muster/agent/network"
)

// OwnAddresses returns the addresses at which other machines may reach this one, the most likely first.
func OwnAddresses() ([]netip.Addr, error) { return network.HostAddresses() }
