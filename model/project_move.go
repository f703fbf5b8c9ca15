package model

import (
	"cmp"
	"fmt"
	"time"
)

// KindProjectMove is the kind of the changes of a ProjectMove.
const KindProjectMove ChangeKind = "PROJECT_MOVE"

// FeatureProjectData is advertised by agents that copy volumes for a move, and run VolumeTask.Hooks.
const FeatureProjectData = "project-data"

// The jobs of a move.
const (
	SendJob    VolumeJobKind = "SEND"
	ReceiveJob VolumeJobKind = "RECEIVE"
)

// The tasks of a move.
const (
	SendTask        VolumeTaskKind = "SEND"         // answer requests for the files of Name
	ReceiveTask     VolumeTaskKind = "RECEIVE"      // copy Name, which is in use, to the volume Temporary
	ReceiveRestTask VolumeTaskKind = "RECEIVE_REST" // complete that copy while nothing uses Name
)

// ProjectMove is the newest move of a project's replicas and volumes to one node.
type ProjectMove struct {
	Project      string            `json:"project"`
	To           NodeID            `json:"to"`
	From         NodeID            `json:"from"` // empty: all other nodes
	Status       ProjectMoveStatus `json:"status"`
	StatusReason string            `json:"statusReason"`
	Replicas     []MovedReplica    `json:"replicas"`
	Volumes      []MovedVolume     `json:"volumes"`
	Warnings     []Warning         `json:"warnings"`
	Transferred  int64             `json:"transferred"` // bytes
	CreatedAt    time.Time         `json:"createdAt"`
	StoppingAt   *time.Time        `json:"stoppingAt"` // the outage began
	StoppedAt    *time.Time        `json:"stoppedAt"`  // the final copy began
	SwitchedAt   *time.Time        `json:"switchedAt"` // the copies became the volumes
	EndedAt      *time.Time        `json:"endedAt"`
	// Instance is the persistent instance that moves in place of a project; empty for none.
	Instance InstanceID `json:"instance,omitempty"`
}

// ID returns the id of the move, or nil while it is PLANNED. A project or instance has one move at a time.
func (m *ProjectMove) ID() *string {
	if m.Status == MovePlanned || m.CreatedAt.IsZero() {
		return nil
	}
	return new(fmt.Sprintf("move:%s:%d", cmp.Or(string(m.Instance), m.Project), m.CreatedAt.UnixMicro()))
}

// ProjectMoveStatus is the step of a move.
type ProjectMoveStatus string

// The steps of a move. The schema describes them.
const (
	MovePlanned     ProjectMoveStatus = "PLANNED"
	MoveCopying     ProjectMoveStatus = "COPYING"
	MoveStopping    ProjectMoveStatus = "STOPPING"
	MoveCopyingRest ProjectMoveStatus = "COPYING_REST"
	MoveSwitching   ProjectMoveStatus = "SWITCHING"
	MoveStarting    ProjectMoveStatus = "STARTING"
	MoveSucceeded   ProjectMoveStatus = "SUCCEEDED"
	MoveReturning   ProjectMoveStatus = "RETURNING"
	MoveFailed      ProjectMoveStatus = "FAILED"
)

// MovedReplica is a replica in a move.
type MovedReplica struct {
	AppID  AppID  `json:"appId"`
	Number int    `json:"number"`
	Name   string `json:"name"`
	From   NodeID `json:"from"`
}

// MovedVolume is a volume in a move.
type MovedVolume struct {
	Name   string `json:"name"`
	From   NodeID `json:"from"`
	Size   *int64 `json:"size"`   // disk usage in bytes; nil: not measured yet
	KeptAs string `json:"keptAs"` // the name of the original after the switch; empty before
}

// MoveProjectInput requests a move. Nodes are given by id or uid.
type MoveProjectInput struct {
	Name string  `json:"name"`
	To   string  `json:"to"`
	From *string `json:"from,omitzero"` // nil: all other nodes
}

// Validate refuses invalid input.
func (in *MoveProjectInput) Validate() error {
	return first(CheckProjectName("name", in.Name), CheckID("to", in.To), CheckID("from", valueOr(in.From, "any")))
}

// RecoverProjectInput requests the recovery of all apps of a project.
type RecoverProjectInput struct {
	Name string `json:"name"`
	// Backup is the id of a backup of a lost volume. The others get their newest backup that is not later.
	Backup     string  `json:"backup,omitzero"`
	NodeID     *string `json:"nodeId,omitzero"`     // nil: any that fits
	AllowEmpty bool    `json:"allowEmpty,omitzero"` // volumes without any backup start empty
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
	// RequestID is an idempotency key; empty: none.
	RequestID string `json:"requestId,omitzero"`
}

// Validate refuses invalid input.
func (in *RecoverProjectInput) Validate() error {
	return first(CheckProjectName("name", in.Name), checkBackupID(in.Backup),
		CheckID("nodeId", valueOr(in.NodeID, "any")))
}

// BackupHook has the commands that one replica runs around a backup of several apps.
type BackupHook struct {
	Service ServiceID `json:"service"`
	Volume  string    `json:"volume"` // mounted by the replica
	Before  []string  `json:"before"`
	After   []string  `json:"after"`
}
