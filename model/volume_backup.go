package model

import (
	"fmt"
	"slices"
	"time"
)

// The defaults and limits of volume backups.
const (
	DefaultBackupKeep     = 24
	DefaultBackupKeepDays = 7
	DefaultBackupPause    = 30 * time.Second
	DefaultVerifyEvery    = 24 * time.Hour
	MinBackupEvery        = 10 * time.Second
	MaxBackupKeep         = 100
	MaxBackupPause        = time.Hour
	MaxListedBackups      = 256 // of a volume; older ones are in its repository only
)

// BackupSettings determine how the volumes of an app are backed up; nil: the default. They are not part of a release.
// The fields mean the same as those of BackupPolicy.
type BackupSettings struct {
	BackupEvery    *time.Duration `json:"backupEvery,omitzero"`
	BackupKeep     *int           `json:"backupKeep,omitzero"`
	BackupKeepDays *int           `json:"backupKeepDays,omitzero"`
	BackupPause    *time.Duration `json:"backupPause,omitzero"`
	BeforeBackup   []string       `json:"beforeBackup,omitzero"`
	AfterBackup    []string       `json:"afterBackup,omitzero"`
	VerifyEvery    *time.Duration `json:"verifyEvery,omitzero"`
	// VolumeBackups has the settings of single volumes, which take precedence over those of all their apps.
	VolumeBackups []VolumeBackupSettings `json:"volumeBackups,omitzero"`
}

// VolumeBackupSettings determine how one volume is backed up; nil: as its apps say.
type VolumeBackupSettings struct {
	Volume      string         `json:"volume"`
	Every       *time.Duration `json:"every,omitzero"`
	Keep        *int           `json:"keep,omitzero"`
	KeepDays    *int           `json:"keepDays,omitzero"`
	VerifyEvery *time.Duration `json:"verifyEvery,omitzero"`
}

func checkVolumeBackups(all []VolumeBackupSettings) error {
	if len(all) > MaxJobVolumes {
		return InvalidField("volumeBackups", "there are %d, at most %d are allowed", len(all), MaxJobVolumes)
	}
	for k, s := range all {
		at := fmt.Sprintf("volumeBackups[%d]", k)
		if slices.ContainsFunc(all[:k], func(other VolumeBackupSettings) bool { return other.Volume == s.Volume }) {
			return InvalidField(at+".volume", "%.80q is given twice; keep one", s.Volume)
		}
		err := first(
			checkBetween(at+".keep", valueOr(s.Keep, 1), 1, MaxBackupKeep),
			CheckName(at+".volume", s.Volume),
			CheckBackupInterval(at+".every", valueOr(s.Every, 0)),
			CheckBackupInterval(at+".verifyEvery", valueOr(s.VerifyEvery, 0)),
			checkRange(at+".keepDays", int64(valueOr(s.KeepDays, 0)), MaxBackupKeep),
		)
		if err != nil {
			return err
		}
	}
	return nil
}

// BackupPolicy is BackupSettings with the defaults.
type BackupPolicy struct {
	Every    time.Duration `json:"every"`    // 0: only on request
	Keep     int           `json:"keep"`     // number of the newest backups to retain
	KeepDays int           `json:"keepDays"` // number of days whose last backup is retained too
	// Pause is the longest time for which writers are paused, so that all files are from one moment; 0: never.
	Pause       time.Duration `json:"pause"`
	Before      []string      `json:"before"` // command that runs in a replica; if it fails, so does the backup
	After       []string      `json:"after"`  // command that runs in the replica in any case
	VerifyEvery time.Duration `json:"verifyEvery"`
}

// Policy returns the settings with the defaults.
func (s BackupSettings) Policy() *BackupPolicy {
	return &BackupPolicy{
		Every: valueOr(s.BackupEvery, 0), Keep: valueOr(s.BackupKeep, DefaultBackupKeep),
		KeepDays: valueOr(s.BackupKeepDays, DefaultBackupKeepDays), Pause: valueOr(s.BackupPause, DefaultBackupPause),
		Before: append([]string{}, s.BeforeBackup...), After: append([]string{}, s.AfterBackup...),
		VerifyEvery: valueOr(s.VerifyEvery, DefaultVerifyEvery),
	}
}

func (s BackupSettings) validate() error {
	p := s.Policy()
	switch {
	case p.Keep < 1 || p.Keep > MaxBackupKeep:
		return InvalidField("backupKeep", "%d is not between 1 and %d", p.Keep, MaxBackupKeep)
	case p.Pause != 0 && (p.Pause < time.Second || p.Pause > MaxBackupPause):
		return InvalidField("backupPause", "%s is not between 1s and %s; use 0s for no pause", p.Pause, MaxBackupPause)
	case slices.Index(p.Before, "") == 0:
		return InvalidField("beforeBackup", "its first word is empty; give the program to run")
	case slices.Index(p.After, "") == 0:
		return InvalidField("afterBackup", "its first word is empty; give the program to run")
	}
	return first(
		CheckBackupInterval("backupEvery", p.Every), CheckBackupInterval("verifyEvery", p.VerifyEvery),
		checkRange("backupKeepDays", int64(p.KeepDays), MaxBackupKeep),
		checkWords("beforeBackup", p.Before), checkWords("afterBackup", p.After),
		checkVolumeBackups(s.VolumeBackups),
	)
}

// CheckBackupInterval accepts 0 and intervals from MinBackupEvery.
func CheckBackupInterval(field string, d time.Duration) error {
	if d != 0 && d < MinBackupEvery {
		return InvalidField(field, "%s is shorter than %s; use 0s for no schedule", d, MinBackupEvery)
	}
	return nil
}

// BackupOnto returns the backup settings of an app after the input has been applied to them.
func (in *DeployAppInput) BackupOnto(s BackupSettings) BackupSettings {
	if in.Replace {
		s = BackupSettings{}
	}
	return overlay(s, in.BackupSettings, in.Reset)
}

// VolumeBackup is a backup of a volume: a snapshot in its restic repository.
type VolumeBackup struct {
	ID   string    `json:"id"`   // the first 8 digits of the snapshot's id
	At   time.Time `json:"at"`   // it has everything that was written before
	Size int64     `json:"size"` // of the files in bytes; 0: unknown
	// VolumeID is the id of the volume that was backed up; empty: unknown.
	VolumeID string `json:"volumeId,omitempty"`
	// Line is the id of the line that has it; empty: the first one.
	Line string `json:"line,omitempty"`
	// Foreign reports that this server has neither made nor inherited it. Such backups are listed last.
	Foreign bool `json:"foreign,omitempty"`
	// Former reports that it has the data of another volume that had this name.
	Former bool `json:"former,omitempty"`
	// Undecided reports that no restore has chosen between that volume and the present one yet.
	Undecided bool `json:"undecided,omitempty"`
	// ContinuedBy is the id that a restore or a move has given to its volume; empty for none.
	ContinuedBy string `json:"continuedBy,omitempty"`
	// ProjectVersion is the version of the volume's project that ran at the backup; 0: unknown.
	ProjectVersion int `json:"projectVersion,omitempty"`
	// Fill begins the id of the manifest of the local path that the volume had; empty: none, or unknown.
	Fill string `json:"fill,omitempty"`
	// Unpaused reports that something could write to the volume while its files were copied.
	Unpaused bool `json:"unpaused,omitempty"`
	// UploadedInPause reports that the writers have waited for the upload, because the node could make no local copy.
	UploadedInPause bool `json:"uploadedInPause,omitempty"`
	// Damaged reports that some of its data is lost at the place.
	Damaged bool `json:"damaged,omitempty"`
	// MayBeDeleted reports that a later backup has ended without a report, and no node has listed this one since.
	MayBeDeleted bool `json:"mayBeDeleted,omitempty"`
	// Provenance describes the persistent instance of the volume, in a form that only servers read; empty: none, or
	// unknown.
	Provenance string `json:"provenance,omitempty"`
}

// VolumeRecord describes a volume that belongs to an app or has backups. It outlasts the volume and its node.
type VolumeRecord struct {
	Name string `gorm:"column:name;primaryKey" json:"name"`
	// Home is the node that last had the volume of an app; empty if the volume may be created again. It keeps an app
	// from starting with an empty volume after that node is gone.
	Home NodeUID `gorm:"column:home" json:"home"`
	// VolumeID is the id of the volume on Home; empty if it has none yet.
	VolumeID string `gorm:"column:volume_id" json:"volumeId,omitempty"`
	// Declared reports that an operator has created the volume, which gets its node at the first use.
	Declared bool `gorm:"column:declared" json:"declared,omitempty"`
	// Superseded has the ids of the copies that restores and recoveries have given up, oldest first.
	Superseded []string `gorm:"column:superseded;serializer:json" json:"superseded,omitempty"`
	// Owner is the path of the app that used the volume first, which may have been removed since; empty for none.
	Owner string `gorm:"column:owner" json:"owner,omitempty"`
	// App is the path of the app whose settings apply; empty for none.
	App     string         `gorm:"column:app" json:"app"`
	Every   time.Duration  `gorm:"column:every" json:"every"`                     // between backups; 0: no schedule
	Backups []VolumeBackup `gorm:"column:backups;serializer:json" json:"backups"` // newest first
	// AttemptedAt is when the last backup was started; Failure says why it failed, or why none can be started.
	AttemptedAt  *time.Time    `gorm:"column:attempted_at" json:"attemptedAt"`
	Failure      string        `gorm:"column:failure" json:"failure"`
	Verification *Verification `gorm:"column:verification;serializer:json" json:"verification"` // the last one
	// Paused is the time for which the last backup has paused the writers.
	Paused time.Duration `gorm:"column:paused" json:"paused"`
	// Verified is the id of the newest backup that was found restorable. It is always retained.
	Verified string `gorm:"column:verified" json:"verified"`
	// Kept lists the copies that restores have replaced.
	Kept []KeptVolume `gorm:"column:kept;serializer:json" json:"kept"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
	// FailureOutput is the part of Failure that a program has printed.
	FailureOutput string `gorm:"column:failure_output" json:"failureOutput,omitempty"`
	// Mounts has those of the instance that last ran on this root volume, the root first; empty: unknown.
	Mounts []RootMount `gorm:"column:mounts;serializer:json" json:"mounts,omitempty"`
	// Machine is the persistent instance that owns the volume, also after its termination. It outranks an app in Owner.
	Machine MachineIdentity `gorm:"column:machine;serializer:json" json:"machine,omitzero"`
	// Origin is set if a restore has brought the data from or to a persistent instance.
	Origin VolumeOrigin `gorm:"column:origin;serializer:json" json:"origin,omitzero"`
	// Moment is equal in the volumes of a persistent instance whose data is from one run or backup; empty: unknown.
	Moment string `gorm:"column:moment" json:"moment,omitempty"`
}

// TableName returns the name of the database table.
func (VolumeRecord) TableName() string { return "volume_records" }

// Clone returns a copy that may be modified. Its slices are shared: replace them instead of changing them.
func (r *VolumeRecord) Clone() *VolumeRecord { return new(*r) }

// KeptVolume is a volume that a restore has replaced and renamed.
type KeptVolume struct {
	Name string `json:"name"`
	Node NodeID `json:"node"`
	// LeftBy is OperationMove, OperationRecovery, or empty for anything else. It is not part of the API.
	LeftBy OperationKind `json:"leftBy,omitempty"`
	// VolumeID and ContinuedBy mean the same as in VolumeBackup. They are not part of the API.
	VolumeID    string `json:"volumeId,omitempty"`
	ContinuedBy string `json:"continuedBy,omitempty"`
}

// Verification is the result of a test restore.
type Verification struct {
	Restorable bool          `json:"restorable"`
	Checked    bool          `json:"checked"` // an instance of the app has passed its checks with the data
	Backup     string        `json:"backup"`  // id; empty if none was reached
	DataAt     *time.Time    `json:"dataAt"`  // time of that backup
	At         time.Time     `json:"at"`
	Took       time.Duration `json:"took"`
	Reason     string        `json:"reason"` // why it failed, or why only the files were checked
	// NeverPassed reports that the app has passed neither this test nor an earlier one.
	NeverPassed bool `json:"neverPassed,omitempty"`
	// Unreadable reports that the download has failed, although the place has answered.
	Unreadable bool `json:"unreadable,omitempty"`
	// ReasonOutput is the part of Reason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
	// Outdated reports that a restore of the volume has failed since, so that the next test is due at once.
	Outdated bool `json:"outdated,omitempty"`
}

// VolumeRecordEdge is a record with its cursor.
type VolumeRecordEdge struct {
	Cursor string
	Node   *VolumeRecord
}

// VolumeRecordConnection is a page of records. Count returns the number of all of them.
type VolumeRecordConnection struct {
	Edges    []*VolumeRecordEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all records.
func (c *VolumeRecordConnection) TotalCount() int { return c.Count() }

// RestoreVolumeInput requests the restore of a volume.
type RestoreVolumeInput struct {
	Name   string  `json:"name"`
	Backup string  `json:"backup,omitzero"` // empty: the newest
	As     string  `json:"as,omitzero"`     // name of the restored volume; empty: Name
	NodeID *string `json:"nodeId,omitzero"` // nil: the node of the volume if that is HEALTHY, else any
	// Alone leaves out the volumes that were backed up together with it. As implies it.
	Alone bool `json:"alone,omitzero"`
	// RequestID makes a request to the API safe to repeat for 24 hours.
	RequestID string `json:"requestId,omitempty"`
	// StopApps stops the apps of the volumes and their dependents after the download, until the job has ended.
	StopApps bool `json:"stopApps,omitzero"`
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
	// IfSameInstance refuses to give a persistent instance the backup of an earlier one with the same volume name.
	IfSameInstance bool `json:"ifSameInstance,omitzero"`
	// IfNew refuses the restore if a volume has the name of the restored one.
	IfNew bool `json:"ifNew,omitzero"`
}

// Validate refuses invalid input.
func (in *RestoreVolumeInput) Validate() error {
	if in.As != "" {
		if err := CheckName("as", in.As); err != nil {
			return err
		}
	}
	return first(CheckName("name", in.Name), checkBackupID(in.Backup), CheckID("nodeId", valueOr(in.NodeID, "any")))
}

// RecoverAppInput requests that the replicas of a lost node start elsewhere.
type RecoverAppInput struct {
	ID     AppID   `json:"id"`
	Backup string  `json:"backup,omitzero"` // empty: the newest; it also selects those made together with it
	NodeID *string `json:"nodeId,omitzero"` // nil: any that fits
	Empty  bool    `json:"empty,omitzero"`  // start with empty volumes
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
	// RequestID is an idempotency key; empty: none.
	RequestID string `json:"requestId,omitzero"`
}

// Validate refuses invalid input.
func (in *RecoverAppInput) Validate() error {
	if in.Empty && (in.Backup != "" || in.NodeID != nil) {
		return InvalidField("empty", "nothing is restored, so neither a backup nor a node can be chosen")
	}
	return first(checkBackupID(in.Backup), CheckID("nodeId", valueOr(in.NodeID, "any")))
}

func checkBackupID(id string) error {
	if id != "" && !backupID.MatchString(id) {
		return InvalidField("backup", "%.80q is not the id of a backup, which has 8 hex digits; see "+
			"muster volume list-backups", id)
	}
	return nil
}
