package model

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// VolumeJobSequence is the name of the sequence of job ids.
const VolumeJobSequence = "job"

// VolumeJobIDOf returns the id of the n-th job.
func VolumeJobIDOf(n int64) string { return "job-" + strconv.FormatInt(n, 10) }

// MaxJobVolumes is the maximum number of volumes of a job.
const MaxJobVolumes = 2 * MaxVolumeMounts // mounted, and declared by the image

var backupID = regexp.MustCompile(`^[0-9a-f]{8}$`)

// VolumeJob is work on volumes of one node. It survives restarts of the server and of the agent.
type VolumeJob struct {
	ID           string          `gorm:"column:id;primaryKey" json:"id"`
	Kind         VolumeJobKind   `gorm:"column:kind" json:"kind"`
	Status       VolumeJobStatus `gorm:"column:status" json:"status"`
	StatusReason string          `gorm:"column:status_reason" json:"statusReason"`
	// Task is its present step on the node; empty for none.
	Task    VolumeTaskKind `gorm:"column:task" json:"task"`
	NodeUID NodeUID        `gorm:"column:node_uid" json:"nodeUid"`
	Node    NodeID         `gorm:"column:node" json:"node"`
	AppID   AppID          `gorm:"column:app_id" json:"appId"`    // empty: the volumes belong to no app
	Replica int            `gorm:"column:replica" json:"replica"` // number of the replica that mounts them
	Volumes []JobVolume    `gorm:"column:volumes;serializer:json" json:"volumes"`
	// Service runs the commands of a backup, or was started by a verification; empty for none.
	Service ServiceID `gorm:"column:service" json:"service"`
	// Paused is the time for which a backup has paused the writers.
	Paused    time.Duration `gorm:"column:paused" json:"paused"`
	CreatedAt time.Time     `gorm:"column:created_at;autoCreateTime:false" json:"createdAt"`
	StartedAt *time.Time    `gorm:"column:started_at" json:"startedAt"`
	EndedAt   *time.Time    `gorm:"column:ended_at" json:"endedAt"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `gorm:"column:reason_output" json:"reasonOutput,omitempty"`
	// ReasonCode is the code of the StatusReason of a failed job. Servers before 0.8.0 have left it empty.
	ReasonCode ReasonCode `gorm:"column:reason_code" json:"reasonCode,omitempty"`
}

// TableName returns the name of the database table.
func (VolumeJob) TableName() string { return "volume_jobs" }

// Clone returns a copy that may be modified.
func (j *VolumeJob) Clone() *VolumeJob {
	c := *j
	c.Volumes = slices.Clone(j.Volumes)
	return &c
}

// Ended reports whether the job has succeeded or failed.
func (j *VolumeJob) Ended() bool { return j.Status == JobSucceeded || j.Status == JobFailed }

// JobVolume is a volume in a job.
type JobVolume struct {
	Name string `json:"name"`
	// Backup is the id of the backup that was requested, created or restored; DataAt is its time, once it is known.
	Backup string     `json:"backup"`
	DataAt *time.Time `json:"dataAt"`
	As     string     `json:"as"`     // the name under which it is restored
	KeptAs string     `json:"keptAs"` // the new name of a volume that has the name As
	// Temporary is the volume into which the backup is downloaded.
	Temporary string `json:"temporary,omitempty"`
	// VolumeID is the id of the volume to back up or set aside; empty if it has none. Other directories are left alone.
	VolumeID string `json:"volumeId,omitempty"`
	// ExpectsBackups fails a scan that finds no backup, because the target may not be mounted.
	ExpectsBackups bool `json:"expectsBackups,omitempty"`
	// Joint marks a backup or restore that is for all apps that mount its volumes.
	Joint bool `json:"joint,omitempty"`
	// Line and Foreign select the backups that the job sees, as in VolumeBackup. Line is empty until it is chosen.
	Line    string `json:"line,omitempty"`
	Foreign bool   `json:"foreign,omitempty"`
	// StopsApps lets a restore wait for the end of the replicas that use the volume.
	StopsApps bool `json:"stopsApps,omitempty"`
	// ProjectVersion is the version of its project that ran when a backup began; 0 for none.
	ProjectVersion int `json:"projectVersion,omitempty"`
	// Staged reports that a restore waits after its download, until an undo puts the volume in place.
	Staged bool `json:"staged,omitempty"`
	// Caution says what a person has to know about the result; empty: nothing.
	Caution string `json:"caution,omitempty"`
	// Unpaused reports that a backup has begun without a pause, beside a writer. Only jobs of earlier releases have it.
	Unpaused bool `json:"unpaused,omitempty"`
	// Examine says how closely a backup examines the repository first; empty: not at all.
	Examine string `json:"examine,omitempty"`
	// Keep and KeepDays replace those of the policy in a BackupTask, unless Keep is 0.
	Keep     int `json:"keep,omitempty"`
	KeepDays int `json:"keepDays,omitempty"`
	// Provisional marks a recovery that ends if its volumes return before the backup is in place.
	Provisional bool `json:"provisional,omitempty"`
	// LostNode is the node of whose recovery the job is a part; empty for none.
	LostNode NodeID `json:"lostNode,omitempty"`
	// Recovery is set in the first volume of a recovery. It is not part of the API.
	Recovery *JobRecovery `json:"recovery,omitempty"`
	// Provenance is stored with a backup, as VolumeBackup.Provenance. An import has that of its tar file.
	Provenance string `json:"provenance,omitempty"`
}

// The values of JobVolume.Examine. The backup repairs the damage that it finds.
const (
	ExamineIndex = "INDEX" // whether the repository has all data that its backups name
	ExamineFiles = "FILES" // also the content of each file
)

// FeatureBackupRepair is advertised by agents that follow JobVolume.Examine.
const FeatureBackupRepair = "backup-repair"

// VolumeJobKind is the purpose of a job.
type VolumeJobKind string

// The kinds of jobs.
const (
	BackupJob   VolumeJobKind = "BACKUP"
	RestoreJob  VolumeJobKind = "RESTORE"
	VerifyJob   VolumeJobKind = "VERIFY"    // restores into temporary volumes, and runs the app's checks with them
	ScanJob     VolumeJobKind = "SCAN"      // reads the list of backups from the repository
	SetAsideJob VolumeJobKind = "SET_ASIDE" // renames a volume that was restored on another node
)

// VolumeJobStatus is the status of a job.
type VolumeJobStatus string

// The statuses of a job.
const (
	JobWaiting   VolumeJobStatus = "WAITING" // for an earlier job with the same volume
	JobRunning   VolumeJobStatus = "RUNNING"
	JobSucceeded VolumeJobStatus = "SUCCEEDED"
	JobFailed    VolumeJobStatus = "FAILED"
)

// VolumeJobEdge is a job with its cursor.
type VolumeJobEdge struct {
	Cursor string
	Node   *VolumeJob
}

// VolumeJobConnection is a page of jobs. Count returns the number of all of them.
type VolumeJobConnection struct {
	Edges    []*VolumeJobEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all jobs.
func (c *VolumeJobConnection) TotalCount() int { return c.Count() }

// VolumeTaskKind is a step of a job on its node. Each may be repeated after an interruption.
type VolumeTaskKind string

// The kinds of tasks.
const (
	BackupTask VolumeTaskKind = "BACKUP" // back Name up, and delete the backups that are not retained
	FetchTask  VolumeTaskKind = "FETCH"  // restore a backup of Name as the volume Temporary
	RenameTask VolumeTaskKind = "RENAME" // rename As to KeptAs, and then Temporary, if given, to As
	ListTask   VolumeTaskKind = "LIST"   // list the backups of Name
)

// VolumeTask is the assignment of a step of a job.
type VolumeTask struct {
	Job     string
	Kind    VolumeTaskKind
	Volumes []JobVolume
	Key     string    // of the repositories; empty for RenameTask
	Now     time.Time // by the server's clock, which dates the backups

	// Images is for ReceiveTask: the images to download before the apps stop, as NAME@DIGEST.
	Images []string

	// The other fields are for BackupTask.

	Policy  *BackupPolicy
	Service ServiceID // whose instance runs the commands of the policy; empty: they do not run
	Retain  []string  // ids of backups to retain in any case
	// Hooks replaces Service and the commands of Policy in a backup for several apps.
	Hooks []BackupHook
	// Damaged has the ids of the backups that are known to lack data. While one is retained, no data is deleted.
	Damaged []string
}

// VolumeTaskResult is the outcome of a task.
type VolumeTaskResult struct {
	Job      string         `json:"job"`
	Kind     VolumeTaskKind `json:"kind"`
	Failure  string         `json:"failure"` // empty: it succeeded
	PausedMs int            `json:"pausedMs"`
	// Volumes has the volumes whose repositories were read, also after a failure.
	Volumes []VolumeResult `json:"volumes,omitempty"`
	// FailureOutput is the part of Failure that a program has printed.
	FailureOutput string `json:"failureOutput,omitempty"`
	// FailureCode is the code of Failure. Validate derives it from the text of an agent that sends none.
	FailureCode ReasonCode `json:"failureCode,omitempty"`
	// Provenance is the VolumeTransfer.Provenance that an ImportTask has found in its tar file.
	Provenance string `json:"provenance,omitempty"`
}

// VolumeResult is the outcome of a task for one volume.
type VolumeResult struct {
	Name    string         `json:"name"`
	Backup  string         `json:"backup"`            // id of the backup that was created or read; empty for none
	Backups []VolumeBackup `json:"backups,omitempty"` // all, newest first
}

func checkTaskResults(results []VolumeTaskResult) error {
	for k := range results {
		r := &results[k]
		if r.FailureCode == "" || CheckName("failureCode", string(r.FailureCode)) != nil {
			r.FailureCode = parseJobFailure(r.Failure)
		}
		if len(r.Provenance) > MaxProvenanceBytes {
			r.Provenance = "" // a user's file must not invalidate the whole report
		}
		r.Failure = Printable(r.Failure, MaxReasonBytes)
		r.FailureOutput = Printable(r.FailureOutput, MaxReasonBytes)
		if len(r.Volumes) > MaxJobVolumes {
			return InvalidField(fmt.Sprintf("volumeTasks[%d].volumes", k), "there are %d, at most %d are allowed",
				len(r.Volumes), MaxJobVolumes)
		}
		for j, o := range r.Volumes {
			malformed := func(b VolumeBackup) bool {
				return !backupID.MatchString(b.ID) || len(b.Fill) > MaxNameBytes || len(b.Provenance) > MaxProvenanceBytes
			}
			if len(o.Backups) > MaxListedBackups || slices.ContainsFunc(o.Backups, malformed) {
				return InvalidField(fmt.Sprintf("volumeTasks[%d].volumes[%d].backups", k, j),
					"give at most %d, each with an id of 8 hex digits", MaxListedBackups)
			}
			if err := checkBackupID(o.Backup); err != nil {
				return err
			}
		}
	}
	return nil
}
