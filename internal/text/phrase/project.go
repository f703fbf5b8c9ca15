package phrase

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// AppCode says which release an app runs after an update.
type AppCode struct {
	Release   int  // 0: none
	HasFailed bool // its latest release
}

// Outcome says which of the apps that differ between two versions have the new code, and which the old. apps is keyed
// by name.
func Outcome(former, latest model.ProjectVersion, apps map[string]AppCode) string {
	var updated, old, absent []string
	for _, a := range latest.Apps {
		isSame := func(o model.VersionApp) bool { return o.Name == a.Name && o.Release == a.Release }
		switch code := apps[a.Name]; {
		case a.Replicas == 0, slices.ContainsFunc(former.Apps, isSame):
		case code.Release == 0:
			absent = append(absent, a.Name)
		case code.Release < a.Release, code.HasFailed:
			old = append(old, a.Name)
		default:
			updated = append(updated, a.Name)
		}
	}
	if len(old)+len(absent) == 0 {
		return ""
	}
	wanted, replaced := "the new code", "the old code"
	if latest.RollbackOf > 0 {
		wanted, replaced = fmt.Sprint("the code of version ", latest.RollbackOf), "the code from before the rollback"
	}
	text := "no service has " + wanted
	if len(updated) > 0 {
		text = wanted + " is in " + strings.Join(updated, ", ")
	}
	if len(old) > 0 {
		text += "; " + replaced + " is still in " + strings.Join(old, ", ")
	}
	if len(absent) > 0 {
		text += "; nothing runs of " + strings.Join(absent, ", ")
	}
	return text
}

// IncompleteClone returns the warning about paths whose content a clone lacks. effect continues the sentence.
func IncompleteClone(code string, missing []string, effect string) model.Warning {
	const named = 3
	names := strings.Join(missing[:min(len(missing), named)], ", ")
	if len(missing) > named {
		names += " and more"
	}
	return model.Warning{
		Code:        code,
		Message:     "this clone lacks the content of submodules or LFS files (" + names + "), " + effect,
		Avoid:       "run git submodule update --init --recursive, or git lfs pull; in a pipeline, check out with both",
		Acknowledge: "give --acknowledge " + code,
	}
}
