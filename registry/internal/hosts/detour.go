package hosts

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

const maxDetourIngresses = 3

// DetourNames returns the names of all hosts, and whether instances may be led to an ingress for them. They then arrive
// with their own addresses, which an allowed network such as 10.0.0.0/8 includes without meaning them.
func DetourNames(v View, instances netip.Prefix) (names map[string]bool) {
	includesInstances := func(text string) bool {
		network, _ := netip.ParsePrefix(text)
		return network.Bits() > 0 && network.Bits() < instances.Bits() && network.Overlaps(instances)
	}
	for _, h := range storedHosts.From(v, "") {
		if names == nil {
			names = map[string]bool{}
		}
		allowed, seen := names[h.Name]
		names[h.Name] = (allowed || !seen) && !needsNoRoute(v, h) && !strings.HasSuffix("."+h.Name, ".localhost") &&
			!slices.ContainsFunc(h.AllowFrom, includesInstances)
	}
	return names
}

// DetourIngresses returns the bridge addresses of a few nodes for the instances whose own node has no ingress. Towards
// a node's other addresses, an instance would be masqueraded, and pass as a machine of the local network.
func DetourIngresses(v View) (found []netip.Addr) {
	for n := range v.LiveNodes() {
		if _, https := n.IngressPorts(); https != 443 || n.Labels[model.IngressLabel] == model.IngressOff {
			continue
		}
		if subnet, err := netip.ParsePrefix(n.Subnet); err == nil {
			found = append(found, subnet.Addr().Next())
		}
		if len(found) == maxDetourIngresses {
			break
		}
	}
	return found
}
