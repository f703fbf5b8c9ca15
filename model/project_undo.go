package model

import "time"

// The limits of undo points.
const (
	UndoPeriod    = 7 * 24 * time.Hour
	MaxUndoPoints = 50 // of a project
)

// UndoPoint is the backup of a project from before a version. Until it expires, the server retains its backups, and
// the version that ran with its images, files and secrets.
type UndoPoint struct {
	// ID is never a bare number.
	ID      string `json:"id,omitempty"`
	Version int    `json:"version"` // that ran
	// Before is the version that has waited for it, or has deployed its OneOffImage; 0 for none.
	Before int `json:"before"`
	// OneOffImage is the digest of the new image with which a one-off command ran after it; empty for an update.
	OneOffImage string `json:"oneOffImage,omitempty"`

	Status       VolumeJobStatus `json:"status"`
	StatusReason string          `json:"statusReason"`
	DataAt       *time.Time      `json:"dataAt"` // nil unless it has succeeded
	ExpiresAt    time.Time       `json:"expiresAt"`
	// Retry reports that the update after the previous point had failed without a rollback that worked, or had begun
	// with a one-off command.
	Retry bool `json:"retry"`
	// Undone reports that an undo has returned to this point or to an earlier one.
	Undone bool `json:"undone"`
	// Jobs has the ids of its volume jobs, and Backups those of its backups by volume. They are not part of the API.
	Jobs    []string `json:"jobs,omitempty"`
	Backups Map      `json:"backups,omitempty"`
	// Secrets has the ids of the values that its apps had, by named secret. They are not part of the API.
	Secrets Map `json:"secrets,omitempty"`
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
	// RolledBack is the earlier version that a person had rolled back without its data, so that this backup may hold
	// its migration; 0 for none. It is not part of the API.
	RolledBack int `json:"rolledBack,omitempty"`
}

// StartBackup is the backup of a removed project from before it has started with changed code. It is no undo point,
// because the removal has deleted the version that wrote the data.
type StartBackup struct {
	Status       VolumeJobStatus `json:"status"`
	StatusReason string          `json:"statusReason"`
	// Backups has the ids of its backups by volume. The server retains them until ExpiresAt.
	Backups   Map       `json:"backups"`
	ExpiresAt time.Time `json:"expiresAt"`
	// Jobs has the ids of its volume jobs that have not ended. They are not part of the API.
	Jobs []string `json:"jobs,omitempty"`
}

// UndoInput makes a rollback restore the volumes too.
type UndoInput struct {
	// Restore and Keep decide about the volumes that have a question. Keep may name any volume of the plan.
	Restore []string `json:"restore,omitzero"`
	Keep    []string `json:"keep,omitzero"`
	// BaseVersion, unless nil, is the version that the project must still have.
	BaseVersion *int `json:"baseVersion,omitzero"`
	// Point is the ID of the UndoPoint; empty: the version selects it.
	Point string `json:"point,omitzero"`
}

// ProjectUndo is a rollback with data, or its plan.
type ProjectUndo struct {
	Version int `json:"version"` // to which the project returns
	// DataAt is the time of the backup. Later writes are set aside.
	DataAt       time.Time    `json:"dataAt"`
	Status       UndoStatus   `json:"status"`
	StatusReason string       `json:"statusReason"`
	Volumes      []UndoVolume `json:"volumes"` // sorted by name
	// ChangedSecrets names the secrets that have got another value since. The apps get the earlier one.
	ChangedSecrets []string   `json:"changedSecrets"`
	Actor          string     `json:"actor"`
	CreatedAt      time.Time  `json:"createdAt"`
	EndedAt        *time.Time `json:"endedAt"`
	// Jobs has the ids of the volume jobs that restore. Cancelling one before UndoSwitching cancels the undo.
	Jobs []string `json:"jobs"`
	// RunOneShots is that of the request. It is not part of the API.
	RunOneShots bool `json:"runOneShots,omitempty"`
}

// UndoStatus is the step of a ProjectUndo.
type UndoStatus string

// The steps of an undo, in their order.
const (
	UndoPlanned     UndoStatus = "PLANNED"
	UndoDownloading UndoStatus = "DOWNLOADING" // the apps still run
	UndoStopping    UndoStatus = "STOPPING"
	UndoSwitching   UndoStatus = "SWITCHING" // the version is applied, and the nodes rename the volumes
	UndoSucceeded   UndoStatus = "SUCCEEDED" // the apps may start
	UndoFailed      UndoStatus = "FAILED"
)

// UndoVolume is a volume of a ProjectUndo.
type UndoVolume struct {
	Name     string `json:"name"`
	Backup   string `json:"backup"` // empty for none
	Restored bool   `json:"restored"`
	// KeptAs is the name that the present data gets. It is empty in a plan.
	KeptAs string `json:"keptAs"`
	// Reason says why it keeps its data, or why it needs a decision.
	Reason string `json:"reason"`
	// Undecided reports that UndoInput has to name it, because it is shared or external.
	Undecided bool `json:"undecided"`
}

// The codes of the warnings about undo points.
const (
	// WarnNotUndone: an undo cannot restore some data, such as a writable absolute bind mount.
	WarnNotUndone = "DATA_NOT_UNDONE"
	// WarnLaterUndoPoint: an undo restores an older backup, because the newest may have the changes of a later update.
	WarnLaterUndoPoint = "LATER_UNDO_POINT"
	// WarnEarlierMigration: the data of an undo may hold the migration of an update that was rolled back before.
	WarnEarlierMigration = "EARLIER_MIGRATION"
	// WarnSecretChangesBack: a deployment gives an app the newer value of a secret or a stored variable, which an undo
	// had taken back.
	WarnSecretChangesBack = "SECRET_CHANGES_BACK"
	// WarnRepeatedWork: restored data may have queued work that was done since.
	WarnRepeatedWork = "REPEATED_WORK"
)
