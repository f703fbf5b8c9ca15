package model

import "time"

// KindProjectVersion is the kind of the changes of a ProjectVersion.
const KindProjectVersion ChangeKind = "PROJECT_VERSION"

// AppliedProject is the state of a project that is deployed as a whole.
type AppliedProject struct {
	Source  string `json:"source"`
	Version int    `json:"version"`
	// FormerVersion is the newest earlier version that has completed and is not broken; 0 for none.
	FormerVersion int           `json:"formerVersion"`
	Status        ProjectStatus `json:"status"`
	StatusReason  string        `json:"statusReason"`
	Binds         []Bind        `json:"binds"` // sorted by source
	Notes         Map           `json:"notes"`
	// Volumes has the names of the volumes that the project has created, without those of Binds. It is sorted.
	Volumes []string `json:"volumes"`
	// Nodes has the last nodes of removed apps by their names, so that these return to their ports and host paths.
	Nodes map[string]NodeUID `json:"nodes,omitempty"`
	// Mounts has the mounts to which removed apps last wrote, by the names of the apps. It is not part of the API.
	Mounts map[string][]VolumeMount `json:"mounts,omitempty"`
	// Risks has the shared files and the bypasses that each app had when it was last removed, as keys of the judges. It
	// is not part of the API.
	Risks map[string][]string `json:"risks,omitempty"`
	// InPlaceNode is the node on which its paths in place were last deployed, or "". It is not part of the API.
	InPlaceNode NodeUID `json:"inPlaceNode,omitempty"`
	// DeletesVolumes reports that the removal in progress includes Volumes.
	DeletesVolumes bool `json:"deletesVolumes,omitempty"`
	// DeletesOnly has the volumes that the removal in progress deletes, if it keeps others on request.
	DeletesOnly []string `json:"deletesOnly,omitempty"`
	// Checkout is the last one from which the project was deployed; nil for none.
	Checkout *Checkout `json:"checkout,omitempty"`
	// UndoPoints has the backups from before versions, newest first.
	UndoPoints []UndoPoint `json:"undoPoints,omitempty"`
	// UndoVersion is the version to which a rollback with data returns by default; 0 for none.
	UndoVersion int `json:"undoVersion,omitempty"`
	// Undo is the rollback with data that runs, or that has ended since the last deployment; nil for none.
	Undo *ProjectUndo `json:"undo,omitempty"`
	// StartBackup is the last backup from before a start with changed code after a removal; nil for none.
	StartBackup *StartBackup `json:"startBackup,omitempty"`
	// Migrations is the last mode that a deployment has named, for followed tags. It is not part of the API.
	Migrations MigrationMode `json:"migrations,omitempty"`
	// KeptVersions has the version that wrote each volume which an undo has set aside. It is not part of the API.
	KeptVersions map[string]int `json:"keptVersions,omitempty"`
	// Verdict is that of its latest version; nil if that has none.
	Verdict *VersionVerdict `json:"verdict,omitempty"`
	// BrokenVersion is a broken version, until it or a later one gets another result; 0 for none. It is not part of the
	// API.
	BrokenVersion int `json:"brokenVersion,omitempty"`
	// ReplacedHosts is empty unless the project serves its pinned domains in place of those in its file. For each
	// pinned domain, it has the domain of the file that it replaces, or "". It is not part of the API.
	ReplacedHosts Map `json:"replacedHosts,omitempty"`
	// RemovedBaseline has the front pages that had to work when it was last removed. It is not part of the API.
	RemovedBaseline map[string]WorkingPage `json:"removedBaseline,omitempty"`
}

// ProjectStatus is the observed status of an applied project.
type ProjectStatus string

// The statuses of a project.
const (
	ProjectDeploying ProjectStatus = "DEPLOYING" // apps are being started, replaced or removed, or wait for others
	ProjectRunning   ProjectStatus = "RUNNING"   // every app runs or has completed
	ProjectDegraded  ProjectStatus = "DEGRADED"  // some apps are unhealthy, paused, stopped or without room
	ProjectFailed    ProjectStatus = "FAILED"    // the latest release of an app has failed
	ProjectStopped   ProjectStatus = "STOPPED"
	ProjectRemoving  ProjectStatus = "REMOVING"
	ProjectRemoved   ProjectStatus = "REMOVED" // only volumes and remembered decisions are left
)

// Bind records what a local path of a project has become.
type Bind struct {
	Source string   `json:"source"` // relative to the project's directory, such as ./data
	Kind   BindKind `json:"kind"`
	Volume string   `json:"volume,omitempty"` // that has the live copy; empty for BindFiles and BindInPlace
}

// BindKind says where the content of a bound path is.
type BindKind string

// The kinds of binds.
const (
	BindFiles        BindKind = "FILES"         // in each release
	BindVolume       BindKind = "VOLUME"        // a directory, in a volume
	BindWritableFile BindKind = "WRITABLE_FILE" // a file, in a copy that outlives replicas
	BindInPlace      BindKind = "IN_PLACE"      // at that path of the node, without a copy
)

// Dependency names an app of the same project that comes first.
type Dependency struct {
	App       string              `json:"app"`
	Condition DependencyCondition `json:"condition"`
	// Optional lets the dependent start although the app is absent or has failed.
	Optional bool `json:"optional,omitempty"`
	// Restart replaces the dependent's replicas when a version changes the app.
	Restart bool `json:"restart,omitempty"`
}

// DependencyCondition is the state for which a dependent waits.
type DependencyCondition string

// The conditions of dependencies.
const (
	DependencyStarted   DependencyCondition = "STARTED"
	DependencyHealthy   DependencyCondition = "HEALTHY"
	DependencyCompleted DependencyCondition = "COMPLETED"
)

// Member is the place of an app in an applied project.
type Member struct {
	DependsOn []Dependency `json:"dependsOn"`
	// OneShot reports that another app waits for this one to complete.
	OneShot bool `json:"oneShot,omitempty"`
	// RehearsalCheck is that of its ProjectAppInput. It is not part of the API.
	RehearsalCheck []string `json:"rehearsalCheck,omitempty"`
	// Waits reports that no replica of the target starts until DependsOn is met.
	Waits bool `json:"waits,omitempty"`
	// LeftStopped reports that a failed undo has stopped the app, and no person. It is not part of the API.
	LeftStopped bool `json:"leftStopped,omitempty"`
	// ResumeAt is the time at which the stopped app starts by itself; zero for never. It is not part of the API.
	ResumeAt time.Time `json:"resumeAt,omitzero"`
	// CompletedRelease is the last release whose replicas have all ended with status 0; 0 for none.
	CompletedRelease int `json:"completedRelease,omitempty"`
	// Checks says for each check of the current release whether it has ever passed. It is not part of the API.
	Checks map[string]bool `json:"checks,omitempty"`
	// Node is the node that was planned for the app, or on which it ran last.
	Node NodeUID `json:"node,omitempty"`
	// Fills has its choices by volume. They are not part of the API.
	Fills map[string]FillChoice `json:"fills,omitempty"`
	// Renews has the anonymous volumes that are set aside before its next replica starts. It is not part of the API.
	Renews []string `json:"renews,omitempty"`
	// Migrations is that of its ProjectAppInput. It is not part of the API.
	Migrations MigrationMode `json:"migrations,omitempty"`
	// Stops reports that no replica runs until its migrations have ended. It is not part of the API.
	Stops bool `json:"stops,omitempty"`
	// RetriedRelease is the release of a one-shot without a restart policy that runs again after a failure; 0 for none.
	// It is not part of the API.
	RetriedRelease int `json:"retriedRelease,omitempty"`
	// FailedRelease is a release whose failure lasts although the previous one was restarted or rolled back since; 0 for
	// none. It is not part of the API.
	FailedRelease int `json:"failedRelease,omitempty"`
	// WebPort is that of its ProjectAppInput. It is not part of the API.
	WebPort int `json:"webPort,omitempty"`
	// Orphan reports that the project's file no longer has the app. Pruned reports that the app is also removed when the
	// update has succeeded. They are not part of the API.
	Orphan bool `json:"orphan,omitempty"`
	Pruned bool `json:"pruned,omitempty"`
	// YieldsTo has the apps that take a volume, a port or a name of this orphan, which is stopped while one of them runs.
	// It is not part of the API.
	YieldsTo []AppID `json:"yieldsTo,omitempty"`
}

// IsPruned reports whether an update has pruned the app. It may still run, until that update has succeeded.
func (a *App) IsPruned() bool { return a.Member != nil && a.Member.Pruned }

// HasCompleted reports whether the app is a one-shot whose target has run to its end, so that it needs no replica.
func (a *App) HasCompleted() bool {
	return a.Member != nil && a.TargetRelease > 0 && a.Member.CompletedRelease == a.TargetRelease
}

// EditMember gives a copy of an app its own copy of Member, and returns that.
func (a *App) EditMember() *Member {
	a.Member = new(valueOr(a.Member, Member{}))
	return a.Member
}

// ProjectVersion is a numbered state of all apps of an applied project.
type ProjectVersion struct {
	Project string       `json:"project,omitempty"`
	Number  int          `json:"number"`
	Apps    []VersionApp `json:"apps"` // sorted by name
	// RollbackOf is the version that this one restores; 0 for none.
	RollbackOf int `json:"rollbackOf"`
	// Completed reports that the rollouts of all its apps have completed.
	Completed bool      `json:"completed"`
	Actor     string    `json:"actor"`
	CreatedAt time.Time `json:"createdAt"`
	// Variables are those of its checkout, for a rollback. They are not part of the API.
	Variables []CheckoutVariable `json:"variables,omitempty"`
	// ValueIDs has the ids of its values of each ProjectVariable, by name. They are not part of the API.
	ValueIDs Map `json:"valueIds,omitempty"`
	// Commit is that of its checkout, or of the version that it restores; nil for none.
	Commit *GitCommit `json:"commit,omitempty"`
	// Origin is nil if its client has not described its files.
	Origin *Origin `json:"origin,omitempty"`
	// NewerData has the apps that a rollback has returned to a former image, on data that a newer one may have written.
	// It is not part of the API.
	NewerData []string `json:"newerData,omitempty"`
	// Verdict is nil for a version that a server before 0.7.0 has applied.
	Verdict *VersionVerdict `json:"verdict,omitempty"`
	// Pages is the evidence for Verdict. It is not part of the API.
	Pages VersionPages `json:"pages,omitzero"`
}

// VersionApp is an app in a ProjectVersion. The server retains its release, also after the removal of the app.
type VersionApp struct {
	Name      string          `json:"name"`
	AppID     AppID           `json:"appId,omitempty"`
	Release   int             `json:"release"`
	Replicas  int             `json:"replicas"`
	DependsOn []Dependency    `json:"dependsOn,omitempty"`
	Rollout   RolloutSettings `json:"rollout,omitzero"`
	Backup    BackupSettings  `json:"backup,omitzero"`
	Alerts    AlertSettings   `json:"alerts,omitzero"`
	// Ended reports that the release has run to its end as a one-shot.
	Ended bool `json:"ended,omitempty"`
}

// ProjectPlan describes the effect of applying, rolling back or removing a project.
type ProjectPlan struct {
	// BaseVersion is the version before the change, 0 for a new project. Version is the one after it.
	BaseVersion int `json:"baseVersion"`
	Version     int `json:"version"`
	// RollbackOf is the version that a rollback restores.
	RollbackOf int  `json:"rollbackOf"`
	Changed    bool `json:"changed"`
	// TakesOver and Closes describe effects that need the consent of ApplyProjectInput. They are empty without these.
	TakesOver string       `json:"takesOver"`
	Closes    string       `json:"closes"`
	Apps      []PlannedApp `json:"apps"` // each after its dependencies
	Jobs      []PlannedJob `json:"jobs,omitempty"`
	// Volumes has the volumes of the apps that are removed.
	Volumes  []LeftVolume `json:"volumes"`
	Warnings []Warning    `json:"warnings"`
	// BacksUp has the volumes that are backed up before the rollout, sorted.
	BacksUp []string `json:"backsUp,omitempty"`
	// Undo is the effect of RollbackProjectInput.WithData; nil without it.
	Undo *ProjectUndo `json:"undo,omitempty"`
}

// PlannedApp is the part of a ProjectPlan for one app.
type PlannedApp struct {
	Name   string    `json:"name"`
	Action AppAction `json:"action"`
	Reason string    `json:"reason"` // empty if the action needs no explanation
	Plan   *AppPlan  `json:"plan"`   // nil for ActionRemove and ActionOrphan
}

// AppAction is the planned action for an app of a project.
type AppAction string

// The actions of a ProjectPlan.
const (
	ActionCreate AppAction = "CREATE"
	ActionUpdate AppAction = "UPDATE"
	ActionRerun  AppAction = "RERUN" // its settings are the same, but its replicas start again
	ActionKeep   AppAction = "KEEP"
	ActionRemove AppAction = "REMOVE"
	ActionOrphan AppAction = "ORPHAN" // it is no longer in the input, and stays
)

// LeftVolume is a volume of an app that is removed.
type LeftVolume struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted"`
	Reason  string `json:"reason"` // why it would not be deleted even on request
}

// The codes of the warnings of a ProjectPlan.
const (
	// WarnRolloutSuperseded: the present version is still being rolled out.
	WarnRolloutSuperseded = "ROLLOUT_SUPERSEDED"
	// WarnImageRejected: an app keeps its present image, because the newer image has failed or was rolled back.
	WarnImageRejected = "IMAGE_REJECTED"
	// WarnHostDeferred: a domain keeps its previous app, settings or restrictions until the update has succeeded.
	WarnHostDeferred = "HOST_DEFERRED"
)
