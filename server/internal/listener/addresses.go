package listener

import (
	"net"
	"net/netip"
)

// WaysTo returns the addresses at which this machine reaches a listener: loopback if it listens on all addresses.
func WaysTo(listening net.Addr) []string {
	at, err := netip.ParseAddrPort(listening.String())
	if err != nil || !at.Addr().IsUnspecified() {
		return []string{listening.String()}
	}
	ways := []string{netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port()).String()}
	if at.Addr().Is6() {
		ways = append(ways, netip.AddrPortFrom(netip.IPv6Loopback(), at.Port()).String())
	}
	return ways
}

// MachineAddresses returns the IP addresses of this machine at the start.
func MachineAddresses() []string {
	var addresses []string
	all, _ := net.InterfaceAddrs() // on an error, the certificate has fewer names
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			addresses = append(addresses, n.IP.String())
		}
	}
	return addresses
}

// IsUnspecified reports whether a host stands for all addresses of this machine.
func IsUnspecified(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
