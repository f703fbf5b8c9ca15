package health

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// hasFailedRoute reports whether a domain of a running app keeps its previous route, because the new one has not
// answered.
func hasFailedRoute(a *model.App) bool {
	return a.Status == model.AppRunning && a.ReasonCode() == model.BecauseRouteFailed
}

// adviseOnFailedRoute names the request that replaces the failed change.
func (w answer) adviseOnFailedRoute(a *model.App) {
	if a.Member != nil {
		w.Advise(newerdata.DeployAgain())
		return
	}
	w.Advise(model.Remedy{
		Title:   "Keep the present route",
		Text:    "deploy again with a corrected --host, or keep the present route: %s",
		Command: "muster deploy " + w.Name + " --host '" + a.Reason().Subject + "'",
	})
}
