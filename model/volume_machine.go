package model

import (
	"time"
)

// FeatureVolumeKeys is advertised by agents that apply FirstBoot.CopiedVolumes and FirstBoot.NewVolumes.
const FeatureVolumeKeys = "volume-keys"

// The codes of warnings about the volumes of persistent instances.
const (
	// WarnVolumeMoments: the volumes of an instance have data from different times.
	WarnVolumeMoments = "VOLUME_MOMENTS"
)

// IfSameInstanceField is the field of the CONFLICT with which IfSameInstance refuses a restore.
const IfSameInstanceField = "ifSameInstance"

// MaxProvenanceBytes limits VolumeBackup.Provenance.
const MaxProvenanceBytes = 4 << 10

// MachineIdentity identifies a persistent instance across moves, recoveries, and launches of its root under the same
// name. The zero value means none. It is not part of the API.
type MachineIdentity struct {
	ID   string `json:"id,omitempty"`
	Name string `json:"name,omitempty"`
}

// VolumeOrigin says where the data of a restored volume comes from. It is not part of the API.
type VolumeOrigin struct {
	Volume string    `json:"volume,omitempty"` // that was backed up
	At     time.Time `json:"at,omitzero"`      // of the backup
	// Machine is the instance whose ssh keys the backup has.
	Machine MachineIdentity `json:"machine,omitzero"`
	// TakenOverBy is another instance that has booted on the copy since.
	TakenOverBy MachineIdentity `json:"takenOverBy,omitzero"`
	// IsImport reports that the data is from a tar file. At is then the time of the import.
	IsImport bool `json:"isImport,omitempty"`
}

// MismatchedMount is a volume that had data of another moment than the root when its instance was launched. It is not
// part of the API.
type MismatchedMount struct {
	VolumeMount
	// Matching is the volume that has the data of the root's moment; empty: none.
	Matching string `json:"matching,omitempty"`
}

// PlanMountsInput describes mounts that an instance is about to get.
type PlanMountsInput struct {
	Volumes    []VolumeMount `json:"volumes"`
	Name       string        `json:"name,omitzero"`       // of the instance
	RootVolume string        `json:"rootVolume,omitzero"` // its existing root; empty: none
}
