package model

import "time"

// BackupStatus says what the backups of the whole cluster have.
type BackupStatus struct {
	Place string `json:"place"` // empty: they are not set up
	// Activity says what is being backed up. It is empty when nothing is running or about to start.
	Activity string  `json:"activity"`
	Server   *Backup `json:"server"`  // the last one since this server began to lead; nil: none
	Failure  string  `json:"failure"` // of the last attempt to back up the server
	// FilesSize is the bytes of the images and files that belong to Server. FilesSent is how many of them were new.
	FilesSize int64            `json:"filesSize"`
	FilesSent int64            `json:"filesSent"`
	Room      *int64           `json:"room"` // free bytes of a directory; nil: unknown
	Volumes   []VolumeCoverage `json:"volumes"`
	Warnings  []string         `json:"warnings"`
	Recovery  *ClusterRecovery `json:"recovery"` // nil: this server was not recovered
}

// VolumeCoverage describes the newest backup of a volume.
type VolumeCoverage struct {
	Name      string        `json:"name"`
	Scheduled bool          `json:"scheduled"`
	At        *time.Time    `json:"at"`   // nil: it has no backup
	Size      int64         `json:"size"` // of its files in bytes
	Paused    time.Duration `json:"paused"`
	Failure   string        `json:"failure"`
}

// RecoveryPhase is a step in the recovery of a cluster.
type RecoveryPhase string

// The phases, in their order.
const (
	RecoveryStarting RecoveryPhase = "STARTING" // the former nodes are being given up
	RecoveryNode     RecoveryPhase = "NODE"     // it waits for a new node
	RecoveryVolumes  RecoveryPhase = "VOLUMES"
	RecoveryApps     RecoveryPhase = "APPS"
	RecoveryDone     RecoveryPhase = "DONE"
)

// ClusterRecovery is the progress of a server that `muster backup recover` has created.
type ClusterRecovery struct {
	Phase   RecoveryPhase `json:"phase"`
	Pending []string      `json:"pending"` // names of the volumes or apps that the phase waits for
	Missing []string      `json:"missing"` // a sentence for each thing that has not come back
}

// Codes of the notices about the backups of the whole cluster.
const (
	ServerNotBackedUp     = "SERVER_NOT_BACKED_UP"
	BackupPlaceUnsafe     = "BACKUP_PLACE_UNSAFE"
	BackupsOfOtherServers = "BACKUPS_OF_OTHER_SERVERS"
)
