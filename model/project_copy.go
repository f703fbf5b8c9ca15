package model

import "time"

// KindProjectCopy is the kind of the changes of a ProjectCopy.
const KindProjectCopy ChangeKind = "PROJECT_COPY"

// The default and the limits of the lifetime of a copy.
const (
	DefaultCopyLifetime = 24 * time.Hour
	MinCopyLifetime     = time.Minute
	MaxCopyLifetime     = 90 * 24 * time.Hour
)

// ProjectCopy marks an isolated project that runs a version of another one on its backups. Names are in lower case.
type ProjectCopy struct {
	Name   string `json:"name"`
	CopyOf string `json:"copyOf"`
	// Version is the version of the original with which it began.
	Version int `json:"version"`
	// DataAt is the time of its oldest backup; nil if it has restored none.
	DataAt    *time.Time  `json:"dataAt"`
	CreatedAt time.Time   `json:"createdAt"`
	ExpiresAt time.Time   `json:"expiresAt"`
	Actor     string      `json:"actor"`
	Purpose   CopyPurpose `json:"purpose"`
	// Owner is the id of the rehearsal or the volume job that has made it; empty for CopyRequested.
	Owner        string         `json:"owner"`
	Status       CopyStatus     `json:"status"`
	StatusReason string         `json:"statusReason"`
	Volumes      []CopiedVolume `json:"volumes"`
	// Only has the apps with which it begins, beside their dependencies; empty: all. It is not part of the API.
	Only []string `json:"only,omitempty"`
}

// CopyPurpose says why a copy was made.
type CopyPurpose string

// The purposes of copies.
const (
	CopyRequested      CopyPurpose = "REQUESTED"
	CopyForRehearsal   CopyPurpose = "REHEARSAL"
	CopyForTestRestore CopyPurpose = "TEST_RESTORE"
)

// CopyStatus is the step that a copy has reached.
type CopyStatus string

// The statuses of a copy.
const (
	CopyRestoring CopyStatus = "RESTORING" // it has no apps yet
	CopyStarted   CopyStatus = "STARTED"   // AppliedProject has the status of its apps
	CopyFailed    CopyStatus = "FAILED"    // it never got its apps, and its volumes are deleted
	CopyRemoving  CopyStatus = "REMOVING"
)

// CopiedVolume is a volume of a copy.
type CopiedVolume struct {
	Name string `json:"name"`
	// From is the volume of the original; empty for one that was added later.
	From string `json:"from"`
	// Kept is the volume to which Backup belongs, if that is not From.
	Kept string `json:"kept,omitempty"`
	// Backup is the id of the backup that it gets; empty if it starts without one.
	Backup string     `json:"backup"`
	DataAt *time.Time `json:"dataAt"`
	Size   int64      `json:"size"` // of the backup's files in bytes; 0: unknown
	Node   NodeID     `json:"node"` // on which the backup is restored

	// The other fields are not part of the API.

	Job string `json:"job,omitempty"` // that restores it
	// IDs has the ids of the volumes that the copy has created under this name.
	IDs []string `json:"ids,omitempty"`
	// Borrowed reports that the copy's owner has created it, and deletes it.
	Borrowed bool `json:"borrowed,omitempty"`
}

// CopyProjectInput requests a copy of an applied project.
type CopyProjectInput struct {
	Name string `json:"name"` // of the original
	As   string `json:"as"`   // the name of the copy
	// At selects the newest backups that are not later; nil: the newest.
	At *time.Time `json:"at,omitzero"`
	// Lifetime is the time until its removal; nil: DefaultCopyLifetime.
	Lifetime *time.Duration `json:"lifetime,omitzero"`
	// Without has the volumes that start empty, with or without the prefix PROJECT.
	Without   []string `json:"without,omitzero"`
	RequestID string   `json:"requestId,omitzero"`
	// Kept has volumes that an undo or a restore has set aside. The copy gets their newest backups in place of those of
	// the volumes that have replaced them.
	Kept []string `json:"kept,omitzero"`
}

// CopyPlan describes a new copy.
type CopyPlan struct {
	Copy *ProjectCopy `json:"copy"`
	Apps []string     `json:"apps"` // each after its dependencies
	// Dropped describes what the original has and the copy lacks, such as "web: ports".
	Dropped  []string  `json:"dropped"`
	Warnings []Warning `json:"warnings"`
}

// The codes of the warnings about copies.
const (
	// WarnCopyVersion: the version from the time of the backup is not retained, so the copy runs another version.
	WarnCopyVersion = "COPY_VERSION"
	// WarnCopyMoments: the backups of the volumes are from different times.
	WarnCopyMoments = "COPY_MOMENTS"
	// WarnCopyDropped: a version that is deployed to a project copy has settings that copies leave out.
	WarnCopyDropped = "COPY_DROPPED"
	// WarnCopyEnded: a new project has the name of a copy that has ended, and is not isolated.
	WarnCopyEnded = "COPY_ENDED"
)

// Severity returns how much attention the status of the copy needs.
func (c *ProjectCopy) Severity() Severity {
	switch c.Status {
	case CopyFailed:
		return SeverityCritical
	case CopyStarted:
		return SeverityIdle
	}
	return SeverityBusy
}
