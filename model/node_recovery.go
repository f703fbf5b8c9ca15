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
