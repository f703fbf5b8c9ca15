package inspect

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// selectSummaries returns the summaries of the objects with all labels of a selector, which may be empty. It reads only
// those objects, so that a board of one team costs little in a large cluster.
func (s *sharedSurvey) selectSummaries(selector model.Map) (selected []*model.Summary) {
	if len(selector) == 0 {
		return s.Summaries
	}
	for object := range state.Labeled(s.view, selector) {
		key := summaryKey{object.Kind, object.ObjectID}
		if node := object.Node; node != nil {
			if !s.view.ListsNode(node) { // the summary with its name is that of another node
				continue
			}
			key.id = string(node.ID)
		}
		if summary := s.byKey()[key]; summary != nil {
			selected = append(selected, summary)
		}
	}
	return selected
}

func indexSummaries(summaries []*model.Summary) map[summaryKey]*model.Summary {
	byKey := make(map[summaryKey]*model.Summary, len(summaries))
	for _, summary := range summaries {
		byKey[summaryKey{summary.Kind, summary.ID}] = summary
	}
	return byKey
}

// selectsChange reports whether an object has all labels of a selector before or after its change. For a problem, the
// present labels of its subject count. An empty selector selects all changes.
func selectsChange(v View, selector model.Map, change *model.Change) bool {
	if len(selector) == 0 {
		return true
	}
	if change.Kind == model.KindProblem {
		problem := state.Problems.Changed(change)
		labels, _ := state.LabelsOf(v, problem.Kind, problem.SubjectID)
		return labels.Matches(selector)
	}
	before, after := state.LabelsAround(v, change)
	return before.Matches(selector) || after.Matches(selector)
}

// isHidden reports whether a change concerns only temporary work of the server; see state.IsHidden.
func (r *Area) isHidden(v View, change *model.Change) bool {
	switch {
	case change.Instance != nil:
		return state.IsHidden(v, change.Instance.OwnerPath())
	case change.Service != nil:
		return state.IsInstanceHidden(v, change.Service.InstanceID)
	case state.IsOwnerKind(v, change.Kind):
		return state.IsHidden(v, state.OwnerIn(v, change).Project)
	}
	if unit, found := r.judge.UnitOf(change); found && state.IsOwnerKind(v, unit.Kind) {
		owner := v.Owner(model.OwnerID(unit.ID))
		return owner != nil && state.IsHidden(v, owner.Project)
	}
	_, key, _ := strings.Cut(change.ObjectID, ":")
	return state.IsHidden(v, key)
}
