package health

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// explainUnchecked says how little is known about a healthy app that no check asks for an answer.
func (w answer) explainUnchecked(a *model.App) {
	release := appstate.Release(w.View, a.ID, a.CurrentRelease)
	if release == nil {
		return
	}
	spec := release.Spec
	if slices.ContainsFunc(spec.Checks, func(c model.Check) bool { return c.Kind != model.TCPCheck }) {
		return
	}
	checked := "its program runs"
	if len(spec.Checks) > 0 {
		checked += " and accepts connections"
	}
	if len(hosts.Of(w.View, a.ID)) > 0 {
		w.AddReason("muster checks that %s, and watches the requests to its domains; without visitors, "+
			"a failure goes unnoticed", checked)
	} else {
		w.AddReason("muster checks only that %s, so it cannot tell whether clients get answers", checked)
	}
	remedy := model.Remedy{Title: "Add a check", Text: "add a check that fits its protocol, such as: %s"}
	switch {
	case a.Member != nil:
		remedy.Text, remedy.Command = "add a healthcheck to its service in the Compose file, and run %s", "muster up"
	case spec.Port != 0:
		remedy.Command = fmt.Sprintf("muster deploy %s --check 'kind=http path=/'", w.Name)
	default:
		remedy.Command = fmt.Sprintf("muster deploy %s --check 'kind=healthcheck command=COMMAND'", w.Name)
	}
	w.Advise(remedy)
}
