// Package dialrule decides to which addresses the server may connect for the checks of external services.
//
// It does NOT resolve names or open connections.
package dialrule

import (
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Check returns INVALID for an address that nobody may have checked. Unless an ADMIN has asked for it, it returns
// FORBIDDEN for loopback and the protected networks.
func Check(address netip.Addr, byAdmin bool, protected []netip.Prefix) error {
	target := unwrap(address)
	contains := func(network netip.Prefix) bool { return network.Contains(target) }
	switch {
	case !namesOneHost(target), isMetadataService(target):
		return model.InvalidField("address",
			"%s is link-local, a metadata service or no address of a single host; use another address", address)
	case byAdmin:
	case target.IsLoopback(), slices.ContainsFunc(protected, contains):
		return model.Errorf(model.Forbidden, "%s belongs to a server or to the network of instances: "+
			"register or update the service with an ADMIN key, or use a TTL check", address)
	}
	return nil
}

// unwrap returns the IPv4 address to which an IPv6 address leads, if it does, and drops the zone.
func unwrap(address netip.Addr) netip.Addr {
	address = address.WithZone("").Unmap()
	if nat64 := netip.MustParsePrefix("64:ff9b::/96"); nat64.Contains(address) {
		return netip.AddrFrom4([4]byte(address.AsSlice()[12:]))
	}
	return address
}

func namesOneHost(address netip.Addr) bool {
	if address.Is4() && address.As4()[0] == 0 {
		return false
	}
	return address.IsGlobalUnicast() || address.IsLoopback()
}

// isMetadataService knows those of cloud providers that are not link-local.
func isMetadataService(address netip.Addr) bool {
	return slices.Contains([]string{"100.100.100.200", "fd00:ec2::254", "fd20:ce::254"}, address.String())
}

// KeepsRights reports whether the target of a redirect is checked with the rights of whoever has registered the service.
// That holds only at the address that was first dialled: for the same port, and for those of HTTP and HTTPS.
func KeepsRights(first, target netip.AddrPort) bool {
	isWebPort := slices.Contains([]uint16{first.Port(), 80, 443}, target.Port())
	return isWebPort && first.Addr().Unmap() == target.Addr().Unmap()
}

// LeadsInside reports whether a redirect goes from a public address to a private one, which nobody may have checked.
func LeadsInside(from, to netip.Addr) bool { return !isPrivate(from) && isPrivate(to) }

func isPrivate(address netip.Addr) bool {
	address = unwrap(address)
	carrierNAT := netip.MustParsePrefix("100.64.0.0/10")
	return address.IsPrivate() || !address.IsGlobalUnicast() || carrierNAT.Contains(address)
}
