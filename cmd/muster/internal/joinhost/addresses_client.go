//go:build !linux || client

package joinhost

import (
	"errors"
	"net/netip"
)

// OwnAddresses fails in the client, which lacks the code for networks. Its callers then ask for --host.
func OwnAddresses() ([]netip.Addr, error) { return nil, errors.ErrUnsupported }
