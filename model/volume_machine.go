package model

import (
	"time"
)

// FeatureVolumeKeys is advertised by agents that apply FirstBoot.CopiedVolumes and FirstBoot.NewVolumes.
const FeatureVolumeKeys = "volume-keys"

// FeatureKeysAside is advertised by agents that apply FirstBoot.CopiedVolumes also to an instance without ssh keys.
const FeatureKeysAside = "keys-aside"

// The codes of warnings about the volumes of persistent instances.
const (
	// WarnVolumeMoments: the volumes of an instance have data from different times.
	WarnVolumeMoments = "VOLUME_MOMENTS"
	// WarnVolumeTakenOver: an instance gets another instance's volume, or a copy that may have ssh keys.
	WarnVolumeTakenOver = "VOLUME_TAKEN_OVER"
	// WarnMountsUnknown: a restored server could not verify the mounts of an instance.
	WarnMountsUnknown = "MOUNTS_UNKNOWN"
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
	// KeysDigest identifies the last known ssh keys in the volume, together with their instance; empty: unknown.
	KeysDigest string `json:"keysDigest,omitempty"`
	// Takeover is the last change of its owner. It outlasts restores and imports.
	Takeover VolumeTakeover `json:"takeover,omitzero"`
	// InheritedFrom is set in a root. It is the instance that ran on the root before, if the present one was launched
	// without ssh keys and has therefore kept the keys of that instance.
	InheritedFrom MachineIdentity `json:"inheritedFrom,omitzero"`
	// HasKeysOfFormerOwner reports that the backup was made before a start that was going to set the ssh keys aside.
	HasKeysOfFormerOwner bool `json:"hasKeysOfFormerOwner,omitempty"`
}

// VolumeTakeover records that a persistent instance has become the owner of another's volume. It is not part of the API.
type VolumeTakeover struct {
	From MachineIdentity `json:"from"`
	At   time.Time       `json:"at"`
	// SameKeysAs is the instance whose ssh keys the volume had, if the new owner has the same ones.
	SameKeysAs MachineIdentity `json:"sameKeysAs,omitzero"`
	// Instance and Generation identify the first start of the new owner with the volume.
	Instance   InstanceID `json:"instance"`
	Generation int64      `json:"generation"`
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
	RootVolume string        `json:"rootVolume,omitzero"` // need not exist yet; empty: it is not persistent
}
