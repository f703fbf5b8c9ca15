package model

import "time"

// MigrationMode says whether an app runs during a migration that it waits for.
type MigrationMode string

// The modes of migrations.
const (
	MigrationsStop   MigrationMode = "STOP"   // its replicas stop before the migration starts
	MigrationsBeside MigrationMode = "BESIDE" // its former release runs until the migration has ended
)

// InterruptMigrationField is the Field of the CONFLICT that refuses to interrupt a migration. The input field of that
// name gives the consent.
const InterruptMigrationField = "interruptMigration"

// The codes of the warnings about migrations.
const (
	// WarnMigrationInterrupted: a request would end a running migration, or an app that it uses.
	WarnMigrationInterrupted = "MIGRATION_INTERRUPTED"
	// WarnNewerData: a rollback starts a previous image on data that a newer one may have written.
	WarnNewerData = "NEWER_DATA"
)

// MaxStartTime is the longest time for which a rollout waits for an image that may migrate data at its start.
const MaxStartTime = time.Hour

// StartPhase is what a new replica was found to do at the deadline of its rollout. It is empty before that.
type StartPhase string

// The phases of a start.
const (
	StartMigrating StartPhase = "MIGRATING" // it listens on no port, and may be changing data
	StartOver      StartPhase = "OVER"      // it listens, or has no data to change
)

// StopAppInput stops an app.
type StopAppInput struct {
	ID AppID `json:"id"`
	// InterruptMigration consents to the stop although a running migration belongs to the app, or uses it.
	InterruptMigration bool `json:"interruptMigration,omitzero"`
}

// OneOffLaunch is the result of a request for a one-off instance that may need a backup first.
type OneOffLaunch struct {
	// Service is nil if BackupJobs have to end first.
	Service *Service
	// BackupJobs has the ids of the volume jobs of an UndoPoint.
	BackupJobs []string
	Warnings   []Warning
	Revision   int64
}
