package model

import (
	"time"
)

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
	// Cloning is set in a clone until it has its volumes.
	Cloning *Cloning `json:"cloning,omitempty"`
	// Identity is the ID of its MachineIdentity. It is empty if a release before 0.8.0 has launched the instance, or if
	// the server has found it on a node.
	Identity string `json:"identity,omitempty"`
	// MountsUnknown is read with Instance.HasUnknownMounts.
	MountsUnknown bool `json:"mountsUnknown,omitempty"`
}

// Cloning has what the server needs to complete a clone. It is not part of the API.
type Cloning struct {
	Original string `json:"original"` // its name
	Volumes  Map    `json:"volumes"`  // the names of the clone's volumes, by those of the original's
	Job      string `json:"job"`      // the backup, and then the restore
	Actor    string `json:"actor"`
}

// RootMount is a mount of the instance that last ran on a root volume. It is not part of the API.
type RootMount struct {
	VolumeMount
	VolumeID string `json:"volumeId,omitempty"` // empty: unknown
	Owner    string `json:"owner,omitempty"`    // the app, job or other instance that had the volume; empty: none
	// AttachedAt is zero if the root has always had the volume.
	AttachedAt time.Time `json:"attachedAt,omitzero"`
}

// RootVolume returns the volume that has the root file system of a persistent instance, and "" for other instances.
func (i *Instance) RootVolume() string { return valueOr(i.Root, InstanceRoot{}).Volume }

// NeedsImage reports whether the instance needs its image to start.
func (i *Instance) NeedsImage() bool { return i.Root == nil || i.Root.Fill }

// Resumes reports whether a restore, move or recovery has stopped the instance, and will start it again.
func (i *Instance) Resumes() bool { return i.Root != nil && i.Root.Resume }

// HasUnknownMounts reports whether a restored server could not verify the mounts. Only a person starts such an instance.
func (i *Instance) HasUnknownMounts() bool { return i.Root != nil && i.Root.MountsUnknown }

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

// BackUpInstanceInput requests a backup of a persistent instance.
type BackUpInstanceInput struct {
	ID        InstanceID `json:"id"`                 // or its name
	RequestID string     `json:"requestId,omitzero"` // an idempotency key; empty: none
}

// RestoreInstanceInput requests that a persistent instance returns to a backup.
type RestoreInstanceInput struct {
	ID        InstanceID `json:"id"`                 // or its name
	Backup    string     `json:"backup,omitzero"`    // the id of a backup of its root; empty: the newest
	RequestID string     `json:"requestId,omitzero"` // an idempotency key; empty: none
	// IfSameInstance refuses to give a persistent instance the backup of an earlier one with the same volume name.
	IfSameInstance bool `json:"ifSameInstance,omitzero"`
}

// Validate refuses invalid input.
func (in *RestoreInstanceInput) Validate() error {
	return first(CheckID("id", string(in.ID)), checkBackupID(in.Backup))
}

// CloneInstanceInput requests a clone of a persistent instance.
type CloneInstanceInput struct {
	ID        InstanceID `json:"id"`                 // of the original, or its name
	Name      string     `json:"name"`               // of the clone
	NodeID    *string    `json:"nodeId,omitzero"`    // nil: that of the original if the clone fits there, else any
	SSHKeys   []string   `json:"sshKeys,omitempty"`  // lines of authorized_keys, in place of the original's
	RequestID string     `json:"requestId,omitzero"` // an idempotency key; empty: none
}

// Validate refuses invalid input.
func (in *CloneInstanceInput) Validate() error {
	return first(CheckID("id", string(in.ID)), CheckName("name", in.Name), CheckID("nodeId", valueOr(in.NodeID, "any")),
		checkFirstBoot(in.SSHKeys, ""))
}
