package model

import "time"

// KindRehearsal is the kind of the changes of a Rehearsal.
const KindRehearsal ChangeKind = "REHEARSAL"

// The limits of rehearsals.
const (
	KeptRehearsals          = 10 // of a project
	DefaultRehearsalTimeout = time.Hour
	MaxRehearsalTimeout     = 24 * time.Hour
)

// Rehearsal is the trial of an update on an isolated copy of a project and its data.
type Rehearsal struct {
	ID      string          `json:"id"`
	Project string          `json:"project"`
	Copy    string          `json:"copy"` // the name of the copy, which is removed at the end
	Status  RehearsalStatus `json:"status"`
	Result  RehearsalResult `json:"result"`
	// StatusReason says what it waits for, and later why it has its result.
	StatusReason string `json:"statusReason"`
	// Apply reports that the original is updated if the result is RehearsalPassed.
	Apply       bool `json:"apply"`
	BaseVersion int  `json:"baseVersion"` // of the original, which is the control
	Version     int  `json:"version"`     // of the original after the update; 0 if it was not updated
	// NotApplied says why the original has refused an update that had passed.
	NotApplied string           `json:"notApplied"`
	Images     Map              `json:"images"` // the digests of the update, by app
	Checks     []RehearsalCheck `json:"checks"`
	DataAt     *time.Time       `json:"dataAt"` // of the backup; nil without one
	// CopyTime is that of backup and restore. ControlTime and UpdateTime are those of the two rollouts in the copy, and
	// MigrationTime is the part of UpdateTime in which one-shots ran.
	CopyTime      time.Duration `json:"copyTime"`
	ControlTime   time.Duration `json:"controlTime"`
	UpdateTime    time.Duration `json:"updateTime"`
	MigrationTime time.Duration `json:"migrationTime"`
	Actor         string        `json:"actor"`
	CreatedAt     time.Time     `json:"createdAt"`
	EndedAt       *time.Time    `json:"endedAt"`
	// Report is nil until there is a result, and in rehearsals that earlier versions have stored.
	Report *RehearsalReport `json:"report"`
}

// RehearsalReport compares the pages and the rows of a copy before and after the update. It has no queries of URLs, and
// no contents of rows.
type RehearsalReport struct {
	// Pages counts those that were compared, and SamePages those of them with the same status and text.
	Pages     int `json:"pages"`
	SamePages int `json:"samePages"`
	// Tables counts those that were compared, and SameTables those of them with the same number of rows.
	Tables     int `json:"tables"`
	SameTables int `json:"sameTables"`
	// LongestWait is the longest time for which a request waited during the update; 0 if none was sent.
	LongestWait time.Duration      `json:"longestWait"`
	Findings    []RehearsalFinding `json:"findings"`
	NotChecked  []string           `json:"notChecked"`
	// Acceptable reports that only differences have stopped the update, which RehearsalOptions.Accept lets pass.
	Acceptable bool `json:"acceptable"`
}

// RehearsalFinding is a line of a RehearsalReport.
type RehearsalFinding struct {
	Subject RehearsalSubject `json:"subject"`
	Text    string           `json:"text"`
	Stops   bool             `json:"stops"` // it keeps the update from passing
}

// RehearsalSubject says what a RehearsalFinding is about.
type RehearsalSubject string

// The subjects of findings. The schema describes them.
const (
	RehearsedPages   RehearsalSubject = "PAGES"
	RehearsedRows    RehearsalSubject = "ROWS"
	RehearsedVolumes RehearsalSubject = "VOLUMES"
	RehearsedWaiting RehearsalSubject = "WAITING"
)

// PageRequest is a GET that the server sends to a replica as the ingress would.
type PageRequest struct {
	Instance InstanceID
	// Host has the port and the protocol of the replica. It has no name for a forwarded port.
	Host   Host
	URL    string // as a visitor has it
	Header map[string][]string
	// FromNode connects from the node's side, and not inside the instance. It needs FeatureNodeProbes.
	FromNode bool
}

// PageAnswer is the response of a replica to a GET that the server has sent.
type PageAnswer struct {
	Status int // 0: there was no whole response
	// The values of three headers.
	ContentType, Location, RetryAfter string
	// Body has the first 256 KiB of HTML or JSON.
	Body []byte
	// Truncated reports that the page is longer than Body.
	Truncated bool
	// Cookies has the values of the Set-Cookie headers.
	Cookies []string
}

// RehearsalStatus is the step of a Rehearsal.
type RehearsalStatus string

// The steps of a rehearsal, in their order. The schema describes them.
const (
	RehearsalCopying  RehearsalStatus = "COPYING"
	RehearsalControl  RehearsalStatus = "CONTROL"
	RehearsalTrying   RehearsalStatus = "TRYING"
	RehearsalRemoving RehearsalStatus = "REMOVING"
	RehearsalEnded    RehearsalStatus = "ENDED"
)

// RehearsalResult is what a Rehearsal has found.
type RehearsalResult string

// The results of a rehearsal.
const (
	RehearsalPending      RehearsalResult = "PENDING"
	RehearsalPassed       RehearsalResult = "PASSED"
	RehearsalFailed       RehearsalResult = "FAILED"
	RehearsalInconclusive RehearsalResult = "INCONCLUSIVE" // it could not tell
	RehearsalCancelled    RehearsalResult = "CANCELLED"
)

// RehearsalCheck is one observation of the copy, before and after the update.
type RehearsalCheck struct {
	Kind   RehearsalCheckKind `json:"kind"`
	App    string             `json:"app"`
	Host   string             `json:"host"`   // with its path, for RehearsalHost
	Before string             `json:"before"` // empty: not checked
	After  string             `json:"after"`  // empty: not checked
	Passed bool               `json:"passed"` // of After, or of Before without it
}

// RehearsalCheckKind says what a RehearsalCheck observes.
type RehearsalCheckKind string

// The kinds of checks. The schema describes them.
const (
	RehearsalReady   RehearsalCheckKind = "READY"
	RehearsalOneShot RehearsalCheckKind = "ONE_SHOT"
	RehearsalStable  RehearsalCheckKind = "STABLE"
	RehearsalHost    RehearsalCheckKind = "HOST"
	RehearsalCommand RehearsalCheckKind = "COMMAND"
)

// RehearsalOptions are the settings of a rehearsal. The zero value applies an update that passes.
type RehearsalOptions struct {
	// Only leaves the original as it is, whatever the result.
	Only bool `json:"only,omitzero"`
	// Without names volumes that are empty in the copy.
	Without []string `json:"without,omitzero"`
	// Timeout limits the time until the result; nil: DefaultRehearsalTimeout.
	Timeout *time.Duration `json:"timeout,omitzero"`
	// Accept is the id of an earlier rehearsal of the project, whose differences do not stop this one.
	Accept string `json:"accept,omitzero"`
}

// RehearseProjectInput requests the rehearsal of an update.
type RehearseProjectInput struct {
	Update    ApplyProjectInput `json:"update"`
	Options   *RehearsalOptions `json:"options,omitzero"`
	RequestID string            `json:"requestId,omitzero"`
}

// RehearseComposeInput is RehearseProjectInput for a Compose file.
type RehearseComposeInput struct {
	Update    ComposeInput      `json:"update"`
	Options   *RehearsalOptions `json:"options,omitzero"`
	RequestID string            `json:"requestId,omitzero"`
}
