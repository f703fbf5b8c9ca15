package model

import "time"

// KindProjectFollowing is the kind of the changes of a ProjectFollowing.
const KindProjectFollowing ChangeKind = "PROJECT_FOLLOWING"

// WarnImageFollowed says that an app keeps the image of its automatic update, because the cluster's is older.
const WarnImageFollowed = "IMAGE_FOLLOWED"

// ProjectFollowing says when a project looks for image tags that have moved, and what it has found.
type ProjectFollowing struct {
	Project  string `json:"project"`
	Schedule string `json:"schedule"` // empty: it looks only on request
	TimeZone string `json:"timeZone"`
	// Apply reports that a scheduled update that passes its rehearsal is applied.
	Apply    bool            `json:"apply"`
	Actor    string          `json:"actor"` // whose rights the scheduled looks have
	Status   FollowingStatus `json:"status"`
	NextAt   *time.Time      `json:"nextAt"`
	LookedAt *time.Time      `json:"lookedAt"` // the end of the last look
	// Problem says why the last look was incomplete; empty if it was not.
	Problem string        `json:"problem"`
	Tags    []FollowedTag `json:"tags"`    // as of the last look
	Updates []TagUpdate   `json:"updates"` // newest first
}

// FollowingStatus is the present step of a ProjectFollowing.
type FollowingStatus string

// The steps of a ProjectFollowing.
const (
	FollowingIdle       FollowingStatus = "IDLE"
	FollowingLooking    FollowingStatus = "LOOKING"
	FollowingRehearsing FollowingStatus = "REHEARSING"
	FollowingUpdating   FollowingStatus = "UPDATING"
)

// FollowedTag is an image tag that apps of a project run.
type FollowedTag struct {
	Reference string   `json:"reference"`
	Apps      []string `json:"apps"`
	Running   string   `json:"running"` // the digest of these apps
	Latest    string   `json:"latest"`  // the digest in the registry; empty: unknown
	// Rejected reports that Latest has failed or was rolled back, and is not tried again.
	Rejected bool `json:"rejected"`
}

// TagUpdate is an attempt to update a project to the tags that have moved.
type TagUpdate struct {
	Tags        []FollowedTag    `json:"tags"`
	Outcome     TagUpdateOutcome `json:"outcome"`
	Reason      string           `json:"reason"`
	RehearsalID string           `json:"rehearsalId"` // empty if none has begun
	Version     int              `json:"version"`     // that it has made; 0 for none
	At          time.Time        `json:"at"`
}

// TagUpdateOutcome is the result of a TagUpdate.
type TagUpdateOutcome string

// The results of a TagUpdate.
const (
	TagUpdatePending      TagUpdateOutcome = "PENDING"
	TagUpdatePassed       TagUpdateOutcome = "PASSED" // and was not applied
	TagUpdateApplied      TagUpdateOutcome = "APPLIED"
	TagUpdateFailed       TagUpdateOutcome = "FAILED"
	TagUpdateInconclusive TagUpdateOutcome = "INCONCLUSIVE"
	TagUpdateRolledBack   TagUpdateOutcome = "ROLLED_BACK"
)

// FollowProjectInput replaces the schedule at which a project looks for tags that have moved.
type FollowProjectInput struct {
	Name     string `json:"name"`
	Schedule string `json:"schedule"`
	TimeZone string `json:"timeZone,omitzero"` // empty: UTC
	Apply    bool   `json:"apply,omitzero"`
}

// UnfollowProjectInput names the project whose schedule ends.
type UnfollowProjectInput struct {
	Name string `json:"name"`
}

// CheckProjectTagsInput asks for one look, whatever the schedule says.
type CheckProjectTagsInput struct {
	Name  string `json:"name"`
	Apply bool   `json:"apply,omitzero"`
}
