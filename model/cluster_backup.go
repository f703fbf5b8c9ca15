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
	// DailyAt is the time of the daily backups, such as "03:00 Europe/Berlin"; empty: a day after the last one.
	DailyAt string `json:"dailyAt"`
	// TestsDownload is the bytes that the scheduled test restores download on an average day.
	TestsDownload int64 `json:"testsDownload"`
	// LacksFiles reports that the last backup lacks images or uploads, which Warnings names.
	LacksFiles bool `json:"lacksFiles,omitempty"`
}

// VolumeCoverage describes the newest backup of a volume.
type VolumeCoverage struct {
	Name      string        `json:"name"`
	Scheduled bool          `json:"scheduled"`
	At        *time.Time    `json:"at"`   // nil: it has no backup
	Size      int64         `json:"size"` // of its files in bytes
	Paused    time.Duration `json:"paused"`
	Failure   string        `json:"failure"`
	Caution   string        `json:"caution,omitempty"` // what a person has to know about that backup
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
	// Cautions has a sentence for each thing that has come back, and that a person has to check.
	Cautions []string `json:"cautions"`
}

// SetUpBackupsInput is a place for all backups, and the time of the daily ones.
type SetUpBackupsInput struct {
	SetVolumeBackupTargetInput
	At       string `json:"at"`               // as HH:MM; empty: the present time, or DefaultBackupTime in a new set-up
	TimeZone string `json:"timeZone"`         // of At, such as Europe/Berlin; empty: UTC
	NewKey   bool   `json:"newKey,omitempty"` // replaces the key; it needs another destination, without backups
}

// DefaultBackupTime is the time of the daily backups in a new set-up.
const DefaultBackupTime = "03:00"

// PruneBackupsInput selects backups of removed volumes and of former servers.
type PruneBackupsInput struct {
	IDs  []string `json:"ids"`  // of LeftoverBackups
	Plan bool     `json:"plan"` // list all of them, and delete nothing
}

// LeftoverBackups are backups at the place that nothing renews or expires.
type LeftoverBackups struct {
	ID     string `json:"id"`
	Volume string `json:"volume"` // empty: they are those of a former server, with its images and files
	Line   string `json:"line"`   // the id of their line, or the epoch of that server
	Former bool   `json:"former"` // a server from which this one was restored has made them
	Size   int64  `json:"size"`   // in bytes
	// KeptBecause says why they cannot be deleted yet; empty: they can.
	KeptBecause string `json:"keptBecause"`
}

// Codes of the notices about the backups of the whole cluster.
const (
	// ServerNotBackedUp: volumes have backups, but the server has no schedule and no backup from the last 8 days
	// (notice).
	ServerNotBackedUp = "SERVER_NOT_BACKED_UP"
	// BackupPlaceUnsafe: the backup destination is on the same file system as the data, or is temporary (notice).
	BackupPlaceUnsafe = "BACKUP_PLACE_UNSAFE"
	// BackupsOfOtherServers: the destination has backups of a previous or another server, which never expire (notice).
	BackupsOfOtherServers = "BACKUPS_OF_OTHER_SERVERS"
)

// Codes of the problems and notices about the place of backups.
const (
	// BackupPlaceFailing: the backup destination is unreachable or full, or refuses the credentials.
	BackupPlaceFailing = "BACKUP_PLACE_FAILING"
	// BackupPlaceContested: a recovered server and the one that it replaced both write to the backup destination.
	BackupPlaceContested = "BACKUP_PLACE_CONTESTED"
	// BackupDamaged: a file among a volume's backups has changed. The next backup repairs it from the volume.
	BackupDamaged = "BACKUP_DAMAGED"
	// BackupsOfRemovedVolumes: the destination has backups of removed volumes, which never expire (notice).
	BackupsOfRemovedVolumes = "BACKUPS_OF_REMOVED_VOLUMES"
)
