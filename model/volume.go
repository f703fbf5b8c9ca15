package model

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// The limits of volumes.
const (
	MaxVolumeMounts = 128  // of an instance
	MaxVolumes      = 1024 // of a node
	MaxHostPaths    = 64   // that a node allows
	MaxPathBytes    = 1024
)

// The range of disk limits in MiB. The minimum leaves room for a file system.
const (
	MinDiskLimitMB = 32
	MaxDiskLimitMB = 16 << 20
)

// CheckDiskLimit refuses a disk limit outside its range. 0 means no limit.
func CheckDiskLimit(field string, mb int) error {
	if mb != 0 && (mb < MinDiskLimitMB || mb > MaxDiskLimitMB) {
		return InvalidField(field, "%d is not between %d and %d MiB; omit it for no limit",
			mb, MinDiskLimitMB, MaxDiskLimitMB)
	}
	return nil
}

// VolumeMount is a mount in an instance: the volume Name, or the host directory HostPath.
type VolumeMount struct {
	Name     string `json:"name,omitempty"`
	HostPath string `json:"hostPath,omitempty"` // on the node, as allowed by its agent
	Path     string `json:"path"`               // in the instance
	ReadOnly bool   `json:"readOnly,omitempty"`
	// Shared acknowledges that the volume has other writers, or belongs to another app.
	Shared bool `json:"shared,omitempty"`
	// Subpath is the directory or file in the volume to mount, relative to it; empty: the whole volume.
	Subpath string `json:"subpath,omitempty"`
	// NoCopy leaves an empty volume without the files that the image has at Path.
	NoCopy bool `json:"noCopy,omitempty"`
	// CreateHostPath creates a missing HostPath as a directory.
	CreateHostPath bool `json:"createHostPath,omitempty"`
	// Tmpfs, unless empty, keeps the files of the volume in memory while instances use it. It has the options of the
	// file system, such as "size=64m", or "rw" for none.
	Tmpfs string `json:"tmpfs,omitempty"`
}

// Volume is a named directory on a node that persists after the instances that use it.
type Volume struct {
	Name    string
	NodeUID NodeUID
	// Removing reports that the volume was removed but its node has not confirmed this yet.
	Removing bool
	// ID is the random id that is also stored with its data; empty until its node has reported one.
	ID     string
	Status VolumeStatus
}

// RemoveVolumeInput identifies a volume to remove.
type RemoveVolumeInput struct {
	Name string
	// NodeID is the id or uid of its node; nil if only one node has a volume of this name.
	NodeID *string
	// Force also removes the volume of a stopped app, which then starts with an empty one.
	Force bool
}

// Validate refuses invalid input.
func (in *RemoveVolumeInput) Validate() error {
	if err := CheckName("name", in.Name); err != nil || in.NodeID == nil {
		return err
	}
	return CheckID("nodeId", *in.NodeID)
}

// VolumeEdge is a volume with its cursor.
type VolumeEdge struct {
	Cursor string
	Node   *Volume
}

// VolumeConnection is a page of volumes. Count returns the number of all volumes.
type VolumeConnection struct {
	Edges    []*VolumeEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all volumes.
func (c *VolumeConnection) TotalCount() int { return c.Count() }

// reserved returns the directories of an instance in which nothing can be mounted.
func reserved() []string {
	return []string{"/proc", "/sys", "/dev", "/run/host", "/run/muster-init", "/run/muster-tools"}
}

// Within reports whether the clean absolute path p is dir or below it.
func Within(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}

// CheckPath accepts absolute paths in their shortest form.
func CheckPath(field, p string) error {
	if p == "" {
		return InvalidField(field, "it is empty; give an absolute path, such as /data")
	}
	if err := CheckText(field, p, MaxPathBytes); err != nil {
		return err
	}
	if !path.IsAbs(p) {
		return InvalidField(field, "%q is not absolute; begin it with a slash", p)
	}
	if clean := path.Clean(p); clean != p {
		return InvalidField(field, "%q is not in its shortest form; use %q", p, clean).orWithoutValues(
			"the value is not in its shortest form; write it without a final slash, // or .., such as /data")
	}
	return nil
}

// CheckVolumeMounts refuses invalid mounts. The field of the error is below field, such as volumes[1].path.
func CheckVolumeMounts(field string, mounts []VolumeMount) error {
	if len(mounts) > MaxVolumeMounts {
		return InvalidField(field, "there are %d, at most %d are allowed", len(mounts), MaxVolumeMounts)
	}
	for i := range mounts {
		at := field + "[" + strconv.Itoa(i) + "]"
		if err := mounts[i].check(at); err != nil {
			return err
		}
		for _, m := range mounts[:i] {
			if m.Path == mounts[i].Path {
				return invalidValue(at+".path", "two volumes have the path %s; use different paths", m.Path)
			}
		}
	}
	return nil
}

func (m *VolumeMount) check(at string) error {
	switch {
	case m.Name == "" && m.HostPath == "":
		return InvalidField(at+".name", "it is empty; set the name of a volume, or hostPath")
	case m.Name != "" && m.HostPath != "":
		return InvalidField(at+".hostPath", "it cannot be combined with the name %q; set only one", m.Name)
	case m.Name != "":
		if err := CheckName(at+".name", m.Name); err != nil {
			return err
		}
	default:
		if err := CheckPath(at+".hostPath", m.HostPath); err != nil {
			return err
		}
	}
	return first(checkMountPoint(at+".path", m.Path), m.checkSubpath(at+".subpath"), m.checkOptions(at))
}

// checkMountPoint refuses a path of an instance at which nothing can be mounted.
func checkMountPoint(field, p string) error {
	if err := CheckPath(field, p); err != nil {
		return err
	}
	switch p {
	case "/":
		return InvalidField(field, "a mount cannot replace the root directory; use a path such as /data")
	case "/run":
		return InvalidField(field, "/run itself is reserved in every instance; use a path below it")
	}
	if i := slices.IndexFunc(reserved(), func(dir string) bool { return Within(p, dir) }); i >= 0 {
		return InvalidField(field,
			"%q is in %s, which is reserved in every instance; use another path such as /data", p, reserved()[i])
	}
	return nil
}

// AllowsHostPath reports whether the node allows a host path by its text. The agent also resolves symbolic links.
func (n *Node) AllowsHostPath(p string) bool {
	if IsTimeZoneFile(p) && slices.Contains(n.Features, FeatureMountOptions) {
		return true
	}
	return slices.ContainsFunc(n.HostPaths, func(dir string) bool { return Within(p, dir) })
}

// HasVolume reports whether the node has a volume that is not being removed.
func (n *Node) HasVolume(name string) bool {
	return slices.Contains(n.Volumes, name) && !slices.Contains(n.RemovingVolumes, name)
}
