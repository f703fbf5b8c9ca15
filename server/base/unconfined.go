package base

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

// UnconfinedNotice returns the notice about a workload that has SYS_ADMIN over its node, although nobody has chosen
// that. muster doesn't confine such a workload by itself, because the workload may depend on the capability.
func UnconfinedNotice(kind model.ChangeKind, name string, remedies ...model.Remedy) state.Symptom {
	return state.Symptom{
		Code:     problemcode.Unconfined,
		Kind:     kind,
		Name:     name,
		Severity: model.SeverityWarning,
		Notice:   true,
		Summary:  "root in the " + strings.ToLower(string(kind)) + " " + name + " can take over its node",
		Because:  []string{"its image gives it the capability SYS_ADMIN, and it has no user namespace"},
		Remedies: remedies,
	}
}
