package explain

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/problemcode"
)

// foldIntoLostNodes returns problems in which each lost node stands for those that follow from it, with the worst of
// their severities.
func foldIntoLostNodes(problems map[string]*Finding) map[string]*Finding {
	folded := maps.Clone(problems)
	effects := map[*Finding]map[string]*Finding{}
	for key, f := range problems {
		node := lostNodeBehind(problems, f)
		if node == nil || f.Covered || needsOwnRemedy(f) {
			continue
		}
		if effects[node] == nil {
			effects[node] = map[string]*Finding{}
		}
		effects[node][key] = f
		delete(folded, key)
	}
	for node, all := range effects {
		folded[node.Key] = withEffects(node, Ranked(all))
	}
	return folded
}

// needsOwnRemedy reports whether a problem is a lost server, or a plain instance that is stuck or has failed.
func needsOwnRemedy(f *Finding) bool {
	isOfPlainInstance := f.Code == problemcode.InstanceUnhealthy && !f.Passive && f.Project == ""
	return isOfPlainInstance || f.Code == string(model.ServersAtRisk)
}

// lostNodeBehind returns the problem of a silent or pruned node among the causes of a problem, or nil.
func lostNodeBehind(problems map[string]*Finding, f *Finding) *Finding {
	for range len(problems) { // causes may run in a circle
		f = problems[f.Cause]
		if f == nil || f.Code == problemcode.NodeSilent {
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
		for _, effect := range effects[:min(len(effects), named)] {
			summaries = append(summaries, cmp.Or(effect.Summary, effect.Explain().Summary))
		}
		if more := len(effects) - named; more > 0 {
			summaries = append(summaries, fmt.Sprintf("muster cluster health lists %d more", more))
		}
		why.Because = append(why.Because, "other problems follow from it: "+strings.Join(summaries, "; "))
		return why
	}
	return &f
}
