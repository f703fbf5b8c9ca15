package model

// FeatureRootVolumes is advertised by agents that apply Assignment.Root.
const FeatureRootVolumes = "root-volumes"

// InstanceRoot describes the root file system of a persistent instance. The first of the instance's mounts has the same
// volume, with the path "/". An agent without FeatureRootVolumes refuses that mount, and so never starts the image in
// the place of the data.
type InstanceRoot struct {
	Volume string `json:"volume"`
	// Fill reports that the volume may still need the files of the image.
	Fill bool `json:"fill,omitempty"`
	// New reports that the instance has never run.
	New bool `json:"new,omitempty"`
	// Resume reports that an operation has stopped the instance, which starts again when its volumes are in place.
	Resume bool `json:"resume,omitempty"`
	// Since is the first generation after the last restore, move or recovery. Nodes remove the earlier ones.
	Since int64 `json:"since,omitempty"`
}

// RootVolume returns the volume that has the root file system of a persistent instance, and "" for other instances.
func (i *Instance) RootVolume() string { return valueOr(i.Root, InstanceRoot{}).Volume }

// NeedsImage reports whether the instance needs its image to start.
func (i *Instance) NeedsImage() bool { return i.Root == nil || i.Root.Fill }

// Resumes reports whether a restore, move or recovery has stopped the instance, and will start it again.
func (i *Instance) Resumes() bool { return i.Root != nil && i.Root.Resume }

// SplitRoot returns the root volume among the mounts of an instance, or "", and the other mounts.
func SplitRoot(mounts []VolumeMount) (root string, others []VolumeMount) {
	if len(mounts) > 0 && mounts[0].Path == "/" && mounts[0].Name != "" {
		return mounts[0].Name, mounts[1:]
	}
	return "", mounts
}

func checkMountsWithRoot(field string, mounts []VolumeMount) error {
	root, others := SplitRoot(mounts)
	if root == "" {
		return CheckVolumeMounts(field, others)
	}
	return first(CheckName(field, root), CheckVolumeMounts(field, others))
}

// MoveInstanceInput requests the move of a persistent instance.
type MoveInstanceInput struct {
	ID InstanceID `json:"id"` // or its name
	To string     `json:"to"` // the id or uid of a node
}

// Validate refuses invalid input.
func (in *MoveInstanceInput) Validate() error {
	return first(CheckID("id", string(in.ID)), CheckID("to", in.To))
}

// RecoverInstanceInput requests that a persistent instance continues from its backups.
type RecoverInstanceInput struct {
	ID InstanceID `json:"id"` // or its name
	// Backup is the id of a backup of a lost volume. The others get their newest backup that is not later.
	Backup     string  `json:"backup,omitzero"`
	NodeID     *string `json:"nodeId,omitzero"`     // nil: any that fits
	AllowEmpty bool    `json:"allowEmpty,omitzero"` // volumes without any backup start empty, but never the root
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
	// RequestID is an idempotency key; empty: none.
	RequestID string `json:"requestId,omitzero"`
}

// Validate refuses invalid input.
func (in *RecoverInstanceInput) Validate() error {
	return first(CheckID("id", string(in.ID)), checkBackupID(in.Backup), CheckID("nodeId", valueOr(in.NodeID, "any")))
}
