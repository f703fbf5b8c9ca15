package alerts

import (
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/registry/internal/explain"
)

// groupByCause fills effects, and returns the keys of the problems that get a message of their own.
func (r *round) groupByCause() (roots []string) {
	causes := r.lastingCauses()
	for key, f := range r.Problems {
		if at := strings.LastIndex(key, " "); at > 0 && strings.HasPrefix(key, "cluster/") {
			r.continued[key[:at]] = true
			r.continued[explain.SubjectOf(key)] = true
		}
		if f.Cause != "" {
			causes[key] = f.Cause
		}
	}
	r.effects = map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(r.Problems)) {
		if root := firstCause(causes, key); root == key {
			roots = append(roots, key)
		} else {
			r.effects[root] = append(r.effects[root], key)
			delete(r.episodes, key)
		}
	}
	isUnexpected := func(key string) bool { return !r.Problems[key].Expected }
	return slices.DeleteFunc(roots, func(key string) bool {
		return !isUnexpected(key) && !slices.ContainsFunc(r.effects[key], isUnexpected)
	})
}

// lastingCauses returns the causes that the state no longer shows, by the keys of their effects. An app may wait
// for room long after its replica on a dead node was given up, and it needs time to start when that node returns.
// A job that has recovered keeps its cause beyond the all-clear, for as long as it is listed as a problem.
func (r *round) lastingCauses() map[string]string {
	causes := map[string]string{}
	for cause, o := range r.records {
		verdict, exists := explain.VerdictOf(r.Findings, cause)
		away := isNode(cause) && (verdict.Stale || !exists)
		recovers := r.Problems[cause] == nil && r.wellFor(cause) < recoverFor
		for _, effect := range o.Covers {
			if f := r.Problems[effect]; f != nil && (f.Recovered || o.isOpen() && (recovers || away && f.Passive)) {
				causes[effect] = cause
			}
		}
	}
	return causes
}

// hasEnded reports whether a problem and all its effects are over.
func (r *round) hasEnded(key string) bool {
	lasts := func(effect string) bool { return !r.Problems[effect].Recovered }
	return r.Problems[key] == nil && !r.continued[key] && !slices.ContainsFunc(r.effects[key], lasts)
}

// firstCause follows a chain of causes. If that runs in a circle, the subject stands for itself.
func firstCause(causes map[string]string, key string) string {
	at := key
	for range len(causes) + 1 {
		if causes[at] == "" {
			return at
		}
		at = causes[at]
	}
	return key
}
