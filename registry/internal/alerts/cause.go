package alerts

import (
	"maps"
	"slices"
)

// groupByCause fills effects, and returns the subjects of the problems that get a message of their own.
func (r *round) groupByCause() (roots []string) {
	causes := r.lastingCauses()
	for subject, f := range r.Problems {
		if f.Cause != "" {
			causes[subject] = f.Cause
		}
	}
	r.effects = map[string][]string{}
	for _, subject := range slices.Sorted(maps.Keys(r.Problems)) {
		if root := firstCause(causes, subject); root == subject {
			roots = append(roots, subject)
		} else {
			r.effects[root] = append(r.effects[root], subject)
			delete(r.episodes, subject)
		}
	}
	isUnexpected := func(subject string) bool { return !r.Problems[subject].Expected }
	return slices.DeleteFunc(roots, func(subject string) bool {
		return !isUnexpected(subject) && !slices.ContainsFunc(r.effects[subject], isUnexpected)
	})
}

// lastingCauses returns the causes that the state no longer shows, by the subjects of their effects. An app may wait
// for room long after its replica on a dead node was given up, and it needs time to start when that node returns.
// A job that has recovered keeps its cause beyond the all-clear, for as long as it is listed as a problem.
func (r *round) lastingCauses() map[string]string {
	causes := map[string]string{}
	for cause, o := range r.records {
		verdict, exists := r.Verdicts[cause]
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
func (r *round) hasEnded(subject string) bool {
	lasts := func(effect string) bool { return !r.Problems[effect].Recovered }
	return r.Problems[subject] == nil && !slices.ContainsFunc(r.effects[subject], lasts)
}

// firstCause follows a chain of causes. If that runs in a circle, the subject stands for itself.
func firstCause(causes map[string]string, subject string) string {
	at := subject
	for range len(causes) + 1 {
		if causes[at] == "" {
			return at
		}
		at = causes[at]
	}
	return subject
}
