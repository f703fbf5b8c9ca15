package model

import (
	"io/fs"
	"path"
	"slices"
)

// basicVolumeMounts is the number of mounts that an agent without FeatureExtendedMounts accepts.
const basicVolumeMounts = 16

// NeedsExtendedMounts reports whether an agent needs FeatureExtendedMounts for these mounts.
func NeedsExtendedMounts(mounts []VolumeMount) bool {
	for i, m := range mounts {
		if i == basicVolumeMounts || m.Subpath != "" || Within(m.Path, "/run") ||
			slices.ContainsFunc(mounts[:i], m.Overlaps) {
			return true
		}
	}
	return false
}

// Overlaps reports whether two mounts show some of the same files of a named volume.
func (m VolumeMount) Overlaps(other VolumeMount) bool {
	a, b := "/"+m.Subpath, "/"+other.Subpath
	return m.Name != "" && m.Name == other.Name && (Within(a, b) || Within(b, a))
}

// FlagValue returns the mount in the syntax of --volume.
func (m VolumeMount) FlagValue() string {
	var options []string
	if m.ReadOnly {
		options = append(options, "ro")
	}
	if m.Shared {
		options = append(options, "shared")
	}
	if m.NoCopy {
		options = append(options, "nocopy")
	}
	if m.CreateHostPath {
		options = append(options, "create")
	}
	if m.Subpath != "" {
		options = append(options, "subpath="+m.Subpath)
	}
	return withOptions(m.Name+m.HostPath+":"+m.Path, options)
}

func (m *VolumeMount) checkSubpath(field string) error {
	switch {
	case m.Subpath == "":
		return nil
	case m.Name == "":
		return InvalidField(field, "it is for named volumes; append it to the path of the bind mount instead")
	case !fs.ValidPath(m.Subpath) || path.Clean(m.Subpath) == ".":
		return InvalidField(field, "%.80q is not a path within the volume; write it without ., .. and a slash at "+
			"either end, such as logs/web", m.Subpath)
	}
	return CheckText(field, m.Subpath, MaxPathBytes)
}
