package model

import "time"

// RecoverNodeInput requests that everything on a lost node continues elsewhere, from its backups.
type RecoverNodeInput struct {
	ID         string `json:"id"`                  // or its uid
	AllowEmpty bool   `json:"allowEmpty,omitzero"` // volumes without any backup start empty
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
	// RequestID is an idempotency key; empty: none.
	RequestID string `json:"requestId,omitzero"`
}

// NodeRecovery describes the recovery of a node, planned or begun.
type NodeRecovery struct {
	Node  NodeID         `json:"node"`
	Parts []RecoveryPart `json:"parts"`
	// LeftBehind has a sentence for each other instance and volume of the node.
	LeftBehind []string  `json:"leftBehind"`
	Warnings   []Warning `json:"warnings"`
	// RemovalCommands take the machine out of the cluster, once it is certain not to return.
	RemovalCommands []string `json:"removalCommands"`
}

// RecoveryPart is a project or a persistent instance in a NodeRecovery.
type RecoveryPart struct {
	Name       string            `json:"name"`
	InstanceID InstanceID        `json:"instanceId"` // empty for a project
	Volumes    []RecoveredVolume `json:"volumes"`
	// Obstacle says why it is not recovered; empty if it is.
	Obstacle string   `json:"obstacle"`
	AppIDs   []AppID  `json:"appIds"`
	JobIDs   []string `json:"jobIds"` // of its restores; empty in a plan
}

// RecoveredVolume is a lost volume in a NodeRecovery.
type RecoveredVolume struct {
	Name     string     `json:"name"`
	BackupAt *time.Time `json:"backupAt"` // nil: it has no backup
	To       NodeID     `json:"to"`       // empty if it is not restored
}

// JobRecovery has what the server needs to continue the job of a recovery.
type JobRecovery struct {
	// Emptied has the lost volumes without a backup, which are given up when the others are put in place.
	Emptied []string `json:"emptied,omitempty"`
	// Migrates runs the migrations again that are newer than the restored backups.
	Migrates bool `json:"migrates,omitempty"`
	// MayChangeNode lets the job continue on another node if its own lacks disk space.
	MayChangeNode bool `json:"mayChangeNode,omitempty"`
	// FullNodes has the nodes that the job has left for that reason.
	FullNodes []NodeUID `json:"fullNodes,omitempty"`
}
