package model

import "time"

// MaxOperations is the length of a list of operations. A longer one has the oldest.
const MaxOperations = 1000

// StepFailing is the code of the problem that the server cannot commit a step of its own work.
const StepFailing = "STEP_FAILING"

// Operation is work of several steps that is under way. It is derived from the record of its kind, and not stored.
type Operation struct {
	ID      string        `json:"id"`
	Kind    OperationKind `json:"kind"`
	Subject string        `json:"subject"` // the name of a volume, app, project or node; empty for the cluster
	Project string        `json:"project"` // in lower case; empty for none
	Summary string        `json:"summary"` // such as "shop is being moved to n2"
	Step    string        `json:"step"`
	// Progress is nil if the step has no measure.
	Progress  *OperationProgress `json:"progress"`
	WaitsFor  string             `json:"waitsFor"` // a sentence about another operation or a node; empty for nothing
	Actor     string             `json:"actor"`    // empty: unknown
	StartedAt time.Time          `json:"startedAt"`
	// CancelCommand is empty if the operation cannot be cancelled now.
	CancelCommand string `json:"cancelCommand"`
}

// OperationProgress is the completed part of an operation.
type OperationProgress struct {
	Done  int64        `json:"done"`
	Total int64        `json:"total"` // 0: unknown
	Unit  ProgressUnit `json:"unit"`
}

// ProgressUnit is what an OperationProgress counts.
type ProgressUnit string

// The units of progress.
const (
	ProgressBytes    ProgressUnit = "BYTES"
	ProgressReplicas ProgressUnit = "REPLICAS"
)

// OperationKind is the purpose of an operation.
type OperationKind string

// The kinds of operations. The schema describes them.
const (
	OperationRollout     OperationKind = "ROLLOUT"
	OperationMigration   OperationKind = "MIGRATION"
	OperationBackup      OperationKind = "BACKUP"
	OperationTestRestore OperationKind = "TEST_RESTORE"
	OperationRestore     OperationKind = "RESTORE"
	OperationImport      OperationKind = "IMPORT"
	OperationMove        OperationKind = "MOVE"
	OperationUndo        OperationKind = "UNDO"
	OperationCopy        OperationKind = "COPY"
	OperationRehearsal   OperationKind = "REHEARSAL"
	OperationDrain       OperationKind = "DRAIN"
	OperationRecovery    OperationKind = "RECOVERY"
	OperationClone       OperationKind = "CLONE"
)

// OperationKinds returns all kinds.
func OperationKinds() []OperationKind {
	return []OperationKind{
		OperationRollout, OperationMigration, OperationBackup, OperationTestRestore, OperationRestore, OperationImport,
		OperationMove, OperationUndo, OperationCopy, OperationRehearsal, OperationDrain, OperationRecovery,
		OperationClone,
	}
}
