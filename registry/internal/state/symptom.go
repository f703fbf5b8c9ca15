package state

import "github.com/muster-cloud/muster/model"

// Symptom is a fault of one subject that an area observes now. The area problems stores its beginning and its end.
type Symptom struct {
	Code     string           // has a row in docs/reference/conditions.md
	Kind     model.ChangeKind // of the subject
	Name     string           // of the subject, as users write it; empty for the cluster
	App      model.AppID      // the app whose work it impairs, if any
	Node     model.NodeUID    // the node whose silence would explain it, if any
	Severity model.Severity   // WARNING or CRITICAL
	// Notice marks a missing precaution. It sends no alert, and changes no status or exit code.
	Notice   bool
	Summary  string // one sentence that names the subject, without ages or counters
	Because  []string
	Remedies []model.Remedy // the text of each may have one %s for its command
}
