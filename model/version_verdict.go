package model

// VersionVerdict says whether the front pages of a project work in one of its versions.
type VersionVerdict struct {
	Result VersionResult `json:"result"`
	// Reason names a page that fails or could not be judged. It is empty if there is nothing to say.
	Reason string `json:"reason"`
}

// Is reports whether a verdict, which may be nil, has a result.
func (v *VersionVerdict) Is(result VersionResult) bool { return v != nil && v.Result == result }

// VersionResult is the result of a VersionVerdict.
type VersionResult string

// The results of verdicts.
const (
	VersionPending      VersionResult = "PENDING" // the rollout has not ended, or a failing page still has time
	VersionWorked       VersionResult = "WORKED"
	VersionBroken       VersionResult = "BROKEN"       // a front page that used to work fails
	VersionInconclusive VersionResult = "INCONCLUSIVE" // the server could not tell, as when no front page has worked
)

// VersionPages is what the server knows about the front pages of a version.
type VersionPages struct {
	// Baseline has the pages that have to work, by NAME[/PATH], or by a name such as "port 8000".
	Baseline map[string]WorkingPage `json:"baseline,omitempty"`
	// Running has the apps that ran while these pages worked, sorted.
	Running []string `json:"running,omitempty"`
	// AwaitsBaseline holds up the rollout until the pages have been requested.
	AwaitsBaseline bool `json:"awaitsBaseline,omitempty"`
	// KeepsBaseline keeps a page in Baseline although it fails before the rollout.
	KeepsBaseline bool `json:"keepsBaseline,omitempty"`
	// Failing reports that a page of Baseline has failed since the rollout, and has not recovered.
	Failing bool `json:"failing,omitempty"`
}

// WorkingPage is the last good answer of a front page. For an API, that may be 401, 403 or 404.
type WorkingPage struct {
	Status int `json:"status"`
	// FromNode reports that it was requested from the node's side.
	FromNode bool `json:"fromNode,omitempty"`
}

// HasWorked reports whether a version has completed, and was not seen to break a front page. Only the server knows
// that of a version whose verdict is pending.
func (v ProjectVersion) HasWorked() bool {
	return v.Completed && !v.Pages.Failing && !v.Verdict.Is(VersionBroken)
}
