package explain

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
)

// foldIntoCauses returns problems in which a lost node or a failing backup destination stands for those that follow
// from it, with the worst of their severities.
func foldIntoCauses(problems map[string]*Finding) map[string]*Finding {
	folded := maps.Clone(problems)
	effects := map[*Finding]map[string]*Finding{}
	for key, f := range problems {
		cause := foldingCauseOf(problems, f)
		if cause == nil || f.Covered || needsOwnRemedy(f) {
			continue
		}
		if effects[cause] == nil {
			effects[cause] = map[string]*Finding{}
		}
		effects[cause][key] = f
		delete(folded, key)
	}
	for cause, all := range effects {
		folded[cause.Key] = withEffects(cause, Ranked(all))
	}
	return folded
}

// needsOwnRemedy reports whether a problem is a lost server, or a plain instance that is stuck or has failed.
func needsOwnRemedy(f *Finding) bool {
	isOfPlainInstance := f.Code == problemcode.InstanceUnhealthy && !f.Passive && f.Project == ""
	return isOfPlainInstance || f.Code == string(model.ServersAtRisk)
}

// foldingCauseOf returns the problem of a lost node or of the backup destination among the causes of a problem, or nil.
func foldingCauseOf(problems map[string]*Finding, f *Finding) *Finding {
	for range len(problems) { // causes may run in a circle
		f = problems[f.Cause]
		if f == nil || f.Code == problemcode.NodeSilent || f.Code == model.BackupPlaceFailing {
			return f
		}
	}
	return nil
}

// withEffects returns a copy of a problem that names its effects, of which the first is the worst.
func withEffects(cause *Finding, effects []*Finding) *Finding {
	f := *cause
	f.Severity = raiseSeverity(f.Severity, effects[0].Severity)
	f.Explain = func() *model.Why {
		why := cause.Explain()
		var summaries []string
		for _, effect := range effects[:min(len(effects), MaxNamed)] {
			summaries = append(summaries, cmp.Or(effect.Summary, effect.Explain().Summary))
		}
		if more := len(effects) - MaxNamed; more > 0 {
			summaries = append(summaries, fmt.Sprintf("muster cluster health lists %d more", more))
		}
		why.Because = append(why.Because, "other problems follow from it: "+strings.Join(summaries, "; "))
		return why
	}
	return &f
}
