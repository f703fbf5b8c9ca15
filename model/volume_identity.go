package model

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var volumeID = regexp.MustCompile(`^vol-[0-9a-f]{16}$`)

// IsVolumeID reports whether text has the form of a volume's id, such as vol-5e1f0c2a9b7d4436.
func IsVolumeID(text string) bool { return volumeID.MatchString(text) }

// VolumeStatus says whether a node has the data of a volume.
type VolumeStatus string

// The statuses of a volume.
const (
	VolumePresent  VolumeStatus = "PRESENT"
	VolumeMissing  VolumeStatus = "MISSING"  // its directory does not exist
	VolumeReplaced VolumeStatus = "REPLACED" // another directory is in its place, such as an empty mount point
)

// VolumeDirectory is a directory in the place of a volume, as its agent observes it.
type VolumeDirectory struct {
	Name  string `json:"name"`
	ID    string `json:"id"`             // empty: it has none yet
	Empty bool   `json:"empty"`          // it has neither an id nor files
	Size  *int64 `json:"size,omitempty"` // disk usage in bytes; nil: not measured yet
	// Mounted reports that it is a mount point with a file system.
	Mounted bool `json:"mounted,omitempty"`
	// Swapped reports that it took the place of a directory to which an instance was writing. Its ID differs from the
	// volume's, even if it is a copy.
	Swapped bool `json:"swapped,omitempty"`
}

// VolumeIdentity is the server's record of a volume on a node whose agent has FeatureVolumeIDs.
type VolumeIdentity struct {
	Name string `json:"name"`
	// ID is the id that the directory must have; empty until the node reports the first one.
	ID string `json:"id,omitempty"`
	// Found is the ID of the last reported VolumeDirectory, which Empty, Mounted and Swapped describe too.
	Found   string `json:"found,omitempty"`
	Empty   bool   `json:"empty,omitempty"`
	Mounted bool   `json:"mounted,omitempty"`
	Swapped bool   `json:"swapped,omitempty"`
	// Used reports that the volume may have data, so that it must not be created again.
	Used bool `json:"used,omitempty"`
	// HadFiles reports that the directory had files before it got an id.
	HadFiles bool `json:"hadFiles,omitempty"`
}

// VolumeIdentity returns the identity of a volume on the node. It has only the name if the node has none.
func (n *Node) VolumeIdentity(name string) VolumeIdentity {
	k, found := slices.BinarySearchFunc(n.VolumeIdentities, name,
		func(o VolumeIdentity, name string) int { return strings.Compare(o.Name, name) })
	if !found {
		return VolumeIdentity{Name: name}
	}
	return n.VolumeIdentities[k]
}

// VolumeAssignment tells a node which directory is a volume.
type VolumeAssignment struct {
	Name string
	// ID is the id that the directory must have. If it is empty, the node gives the directory an id and reports it. No
	// instance starts with the volume until the assignments have that id.
	ID string
	// New allows the node to create the directory.
	New bool
	// MayBeEmpty allows the node to give an id to an empty directory.
	MayBeEmpty bool
	// Superseded reports that a restore or recovery has given the directory up. No instance may start with it.
	Superseded bool
}

// AcceptVolumeInput identifies a directory that an operator has put in the place of a volume.
type AcceptVolumeInput struct {
	Name string `json:"name"`
	// NodeID is the id or uid of its node; nil if only one node has a directory of this name.
	NodeID *string `json:"nodeId,omitzero"`
	// Empty allows a directory without files.
	Empty bool `json:"empty,omitzero"`
}

// Validate refuses invalid input.
func (in *AcceptVolumeInput) Validate() error {
	return first(CheckName("name", in.Name), CheckID("nodeId", valueOr(in.NodeID, "any")))
}

func checkVolumeDirectories(directories []VolumeDirectory) error {
	names := make([]string, len(directories))
	for k, d := range directories {
		if d.ID != "" && !IsVolumeID(d.ID) {
			return InvalidField(fmt.Sprintf("volumeDirectories[%d].id", k),
				"%.80q is not vol- followed by 16 hex digits", d.ID)
		}
		names[k] = d.Name
	}
	return checkList("volumeDirectories", names, MaxVolumes, CheckName)
}
