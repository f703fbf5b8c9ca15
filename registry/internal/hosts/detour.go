package hosts

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

const maxDetourIngresses = 3

// DetourNames returns the names of all hosts, and whether instances may be led to an ingress for them. They then arrive
// with their own addresses, which an allowed network such as 10.0.0.0/8 includes without meaning them.
func DetourNames(v View, instances netip.Prefix) map[string]bool {
	return detoursOf(v, instances, allNames(v))
}

// FollowChanges returns DetourNames after some changes, and adds the apps whose hosts they affect. It does not modify
// the former result, and returns it if nothing differs.
func FollowChanges(
	v View, instances netip.Prefix, former map[string]bool, changes []*model.Change, apps map[model.AppID]bool,
) map[string]bool {
	names := map[string]bool{}
	for _, c := range changes {
		h := storedHosts.Changed(c)
		if h == nil {
			continue
		}
		addHostName(v, h, names)
		if a := v.AppAt(core.ValueOrZero(c.Previous).App); a != nil {
			apps[a.ID] = true
		}
	}
	for h := range storedNamed(v, names) {
		if !isConsole(h) {
			apps[h.AppID] = true
		}
	}
	present, before := detoursOf(v, instances, names), map[string]bool{}
	for name := range names {
		if allowed, known := former[name]; known {
			before[name] = allowed
		}
	}
	if maps.Equal(before, present) {
		return former
	}
	if len(before) == len(former) {
		return present
	}
	next := maps.Clone(former)
	for name := range before {
		delete(next, name)
	}
	maps.Copy(next, present)
	return next
}

func detoursOf(v View, instances netip.Prefix, selected map[string]bool) (names map[string]bool) {
	includesInstances := func(text string) bool {
		network, _ := netip.ParsePrefix(text)
		return network.Bits() > 0 && network.Bits() < instances.Bits() && network.Overlaps(instances)
	}
	for h := range storedNamed(v, selected) {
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
