package explain

import "github.com/muster-cloud/muster/model"

// explainMove adds the move of an app that is in progress or has failed.
func (w answer) explainMove(a *model.App) {
	m := w.View.MoveOf(a)
	if m == nil || m.Status == model.MoveSucceeded {
		return
	}
	w.because("the move of its project to %s is %s: %s", m.To, m.Status, m.StatusReason)
	if m.CanReturn() {
		w.advise(model.Remedy{
			Title:    "Cancel the move",
			Text:     "wait for the move, or cancel it: %s",
			Command:  "muster project move " + m.Project + " --cancel",
			Mutation: Mutation("cancelProjectMove", "name", m.Project),
			Affects:  "the apps of " + m.Project + " stay on their nodes, and the copies are deleted",
		})
	}
}
