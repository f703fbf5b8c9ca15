package model

import "slices"

// A system image runs with the capabilities of systemd-nspawn, and so does a container image that boots systemd. These
// include SYS_ADMIN, with which root can leave an instance that has no user namespace.
//
// So such an instance is confined, unless its owner sets userNamespace or adds SYS_ADMIN. A confined instance gets a
// user namespace where that changes nothing else. Otherwise it runs with Docker's capabilities, and cannot boot systemd.

// FeatureSystemContainers is advertised by agents that run a system image with Docker's capabilities if
// Runtime.CapDrop has SYS_ADMIN.
const FeatureSystemContainers = "system-containers"

// SysAdmin is the set that has only the capability SYS_ADMIN.
const SysAdmin CapabilitySet = 1 << 21

// HasSystemCapabilities reports whether the default command of an image runs with the capabilities of systemd-nspawn.
// The receiver is nil for a local image of the nodes.
func (i *Image) HasSystemCapabilities() bool { return i == nil || i.OCI == nil || i.Boot }

// LeavesPrivilegesOpen reports whether a launch neither decides on a user namespace nor asks for SYS_ADMIN.
func (in *LaunchInstanceInput) LeavesPrivilegesOpen() bool {
	added, _ := ParseCapabilities("capabilities", in.Capabilities) // validated
	return in.UserNamespace == nil && !in.HasUserNamespace() && added&SysAdmin == 0
}

// HasUnchosenSysAdmin reports whether root had SYS_ADMIN over the node when the instance last ran, and will have it again,
// although nobody has asked for that.
func (i *Instance) HasUnchosenSysAdmin() bool {
	if i.UserNamespace || i.Confined || i.KeepsSysAdmin {
		return false
	}
	added, _ := ParseCapabilities("capabilities", i.AddedCapabilities) // validated
	return i.reportedCapabilities()&^added&SysAdmin != 0
}

// HasUnchosenSysAdmin reports whether the image gives the replicas of a release SYS_ADMIN over their nodes, although its
// settings don't ask for that.
func (r *Release) HasUnchosenSysAdmin() bool {
	given := LaunchInstanceInput{UserNamespace: r.Settings.Runtime.UserNamespace, Capabilities: r.Spec.Capabilities}
	isConfined := r.Confined || r.Spec.Runtime.HasUserNamespace() || r.Spec.Runtime.DroppedCapabilities()&SysAdmin != 0
	return r.Image().HasSystemCapabilities() && !isConfined && given.LeavesPrivilegesOpen()
}

// SuitsUserNamespace reports whether all settings of the instance keep their effect in a user namespace. Bind mounts are
// refused there, added capabilities don't apply to the node, and volumes in memory need a newer kernel.
func (i *Instance) SuitsUserNamespace() bool {
	isUnsuited := func(m VolumeMount) bool { return m.exposesNode() || m.Tmpfs != "" }
	return len(i.AddedCapabilities) == 0 && !slices.ContainsFunc(i.Volumes, isUnsuited)
}

// exposesNode reports whether a mount shows files of the node, other than its time zone.
func (m VolumeMount) exposesNode() bool {
	isExempt := m.ReadOnly && IsTimeZoneFile(m.HostPath)
	return m.HostPath != "" && !isExempt
}
