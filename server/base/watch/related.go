package watch

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// commit is a link in the chain of published commits. The hub refers only to the empty link at the end, so a commit
// stays in memory just until each dispatcher has read it. Unlike the ring, the chain holds a commit of any size. The
// hub's mu guards the fields.
type commit struct {
	changes []*model.Change
	next    *commit
}

// readCommits returns the state of the hub, the changes from a revision to its head, and the link of the next commit.
// isComplete is false if the chain from first on, which may be nil, lacks some of those changes.
func (h *Hub) readCommits(first *commit, after int64) (at state, changes []*model.Change, next *commit, isComplete bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for link := first; link != nil; link = link.next {
		for _, change := range link.changes {
			if change.Revision == after+1 {
				changes, after = append(changes, change), change.Revision
			}
		}
	}
	return h.state, changes, h.nextCommit, after == h.state.head.Revision
}

// relatedChanges sorts the changes after a revision by the labels on which they bear. Each list is in order.
type relatedChanges struct {
	after   int64
	byLabel map[label][]*model.Change
	general []*model.Change
}

// relate sorts changes by their labels. It leaves out the labels that isWatched rejects.
func relate(after int64, changes []*model.Change, labeler Labeler, isWatched func(label) bool) *relatedChanges {
	related := &relatedChanges{after: after, byLabel: map[label][]*model.Change{}}
	for _, change := range changes {
		sets, isGeneral := labeler(change)
		if isGeneral {
			related.general = append(related.general, change)
			continue
		}
		for _, set := range sets {
			for name, value := range set {
				if one := (label{name, value}); isWatched(one) {
					related.add(one, change)
				}
			}
		}
	}
	return related
}

func (r *relatedChanges) add(to label, change *model.Change) {
	if list := r.byLabel[to]; len(list) == 0 || list[len(list)-1] != change {
		r.byLabel[to] = append(list, change)
	}
}

// of returns the changes that a scan under a label has to evaluate, in order.
func (r *relatedChanges) of(filed label) []*model.Change {
	if len(r.general) == 0 {
		return r.byLabel[filed]
	}
	changes := slices.Concat(r.byLabel[filed], r.general)
	slices.SortFunc(changes, func(a, b *model.Change) int { return cmp.Compare(a.Revision, b.Revision) })
	return changes
}
