package model

import "errors"

// FeatureMountOptions covers NoCopy, CreateHostPath and Tmpfs of a VolumeMount, and the files of the time zone.
const FeatureMountOptions = "mount-options"

// CreateVolumeInput names a new volume.
type CreateVolumeInput struct {
	Name string `json:"name"`
}

// IsTimeZoneFile reports whether every node lets instances read a host path.
func IsTimeZoneFile(hostPath string) bool {
	return hostPath == "/etc/localtime" || hostPath == "/etc/timezone"
}

// NeedsMountOptions reports whether an agent needs FeatureMountOptions for the mount.
func (m VolumeMount) NeedsMountOptions() bool { return m.NoCopy || m.CreateHostPath || m.Tmpfs != "" }

func (m *VolumeMount) checkOptions(at string) error {
	switch {
	case m.CreateHostPath && m.HostPath == "":
		return InvalidField(at+".createHostPath", "it is for bind mounts; a volume is always created")
	case m.Tmpfs != "" && m.Name == "":
		return InvalidField(at+".tmpfs", "it is for named volumes; omit it for a bind mount")
	case m.Tmpfs == "":
		return nil
	}
	_, _, err := ParseTmpfs("/tmp:" + m.Tmpfs)
	if invalid, ok := errors.AsType[*Error](err); ok {
		return InvalidField(at+".tmpfs", "%s", invalid.Message)
	}
	return CheckText(at+".tmpfs", m.Tmpfs, maxRuntimeEntryBytes)
}
