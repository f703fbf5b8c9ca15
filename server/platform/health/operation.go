package health

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// explainOperations adds operations that are under way, with what they wait for and how to cancel them.
func (w answer) explainOperations(all []*model.Operation) {
	for _, o := range all[:min(len(all), explain.MaxNamed)] {
		w.AddReason("%s: %s", o.Summary, o.Step)
		if o.WaitsFor != "" && !strings.Contains(o.Step, o.WaitsFor) {
			w.AddReason("%s", o.WaitsFor)
		}
		if o.CancelCommand == "" || w.Well {
			continue
		}
		noun := strings.ReplaceAll(strings.ToLower(string(o.Kind)), "_", " ")
		w.Advise(model.Remedy{
			Title:    "Cancel the " + noun,
			Text:     "wait for the " + noun + ", or cancel it: %s",
			Command:  o.CancelCommand,
			Mutation: explain.Mutation("cancelOperation", "id", o.ID),
			Affects:  "the " + noun + " is cancelled, and the apps that it has stopped start again where they were",
		})
	}
}

// explainFailedMove adds the last move of an app if it has failed.
func (w answer) explainFailedMove(a *model.App) {
	if m := appstate.MoveOf(w.View, a); m != nil && m.Status == model.MoveFailed {
		w.AddReason("the move of its project to %s is %s: %s", m.To, m.Status, m.StatusReason)
		w.NoteOutputs(m.ReasonOutput)
	}
}

// isMovedNow reports whether an app is in a move that has not switched yet.
func (e Explainer) isMovedNow(a *model.App) bool {
	return slices.ContainsFunc(e.platform.OperationsOn(e.View, a), func(o *model.Operation) bool {
		return o.Kind == model.OperationMove && o.CancelCommand != ""
	})
}

func (e Explainer) operationsOn(apps []*model.App) (all []*model.Operation) {
	for _, a := range apps {
		for _, o := range e.platform.OperationsOn(e.View, a) {
			if !slices.ContainsFunc(all, func(other *model.Operation) bool { return other.ID == o.ID }) {
				all = append(all, o)
			}
		}
	}
	return all
}
