package model

import (
	"net/netip"
	"slices"
	"strings"
)

const (
	// KindSetting is the kind of the cluster's settings in the change log.
	KindSetting ChangeKind = "SETTING"

	// FeatureForwarding is advertised by agents that apply Forwarding.
	FeatureForwarding = "forwarding"
	// FeatureDirectoryReports is advertised by agents that confirm which addresses they have forgotten.
	FeatureDirectoryReports = "directory-reports"
)

// ForwardingMode says what nodes forward for machines outside the cluster. Forwarded ports work in each mode.
type ForwardingMode string

// The modes, from the widest to the narrowest.
const (
	// ForwardAll forwards to all instances, and between the networks of a node. Upgraded clusters begin with it.
	ForwardAll ForwardingMode = "ALL"
	// ForwardOpen forwards to the instances of open projects.
	ForwardOpen ForwardingMode = "OPEN"
	// ForwardPublished forwards only to forwarded ports. New clusters begin with it.
	ForwardPublished ForwardingMode = "PUBLISHED"
)

// Forwarding is the setting of what nodes forward for machines outside the cluster.
type Forwarding struct {
	Mode ForwardingMode `json:"mode"`
	// Routers has the ids of the nodes that forward between their networks in each mode, sorted.
	Routers []string `json:"routers"`
	// Notice names a node that cannot apply the mode; usually empty.
	Notice string `json:"notice,omitempty"`
}

// SetForwardingInput changes Forwarding. A nil field keeps its value.
type SetForwardingInput struct {
	Mode    *ForwardingMode `json:"mode,omitempty"`
	Routers []string        `json:"routers,omitzero"`
}

// Validate refuses unknown modes and too many routers.
func (in *SetForwardingInput) Validate() error {
	if in.Mode != nil && !slices.Contains([]ForwardingMode{ForwardAll, ForwardOpen, ForwardPublished}, *in.Mode) {
		return InvalidField("mode", "%.80q is not a mode; use ALL, OPEN or PUBLISHED", *in.Mode)
	}
	if len(in.Routers) > MaxAllowed {
		return InvalidField("routers", "there are %d, at most %d are allowed", len(in.Routers), MaxAllowed)
	}
	return nil
}

// CallerNetwork returns the IPv4 network or address in an entry of Project.Allowed, or false for a project or an app.
func CallerNetwork(caller string) (netip.Prefix, bool) {
	if !strings.Contains(caller, "/") {
		caller += "/32"
	}
	network, err := netip.ParsePrefix(caller)
	return network.Masked(), err == nil && network.Addr().Is4()
}

// PublishFeature returns the feature of an agent that forwards ports at one IPv4 address unless they name another.
func PublishFeature(address string) string { return "publish-at-" + address }

// PublishAddress returns the address of the node's ports that name none; "": all of its addresses.
func (n *Node) PublishAddress() string { return n.featureValue(PublishFeature("")) }
