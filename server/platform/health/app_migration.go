package health

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

// overrunOf returns the problem of an app that is left to migrate after its deadline. Its code is empty for any other.
func (e Explainer) overrunOf(a *model.App) (code string, severity model.Severity, summary string) {
	path, severity := model.AppPath(a.Project, a.Name), model.SeverityWarning
	switch a.ReasonCode() {
	case model.BecauseMigrationOverdue:
		for other := range appstate.AppsIn(e.View, model.ProjectName(a.Project)) {
			if other.Member != nil && other.Member.Stops && other.ReadyReplicas == 0 {
				severity = model.SeverityCritical
			}
		}
		return appproblem.MigrationOverdue, severity, "the migration of app " + path + " runs longer than its deadline"
	case model.BecauseSlowStart:
		if a.ReadyReplicas == 0 {
			severity = model.SeverityCritical
		}
		return appproblem.SlowStart, severity,
			"app " + path + " is still starting after its deadline, and may be migrating data"
	}
	return "", "", ""
}

// adviseOnOverrun names the command that ends the wait for a migration. It has no mutation, because the data may then
// be half-migrated.
func (w answer) adviseOnOverrun(a *model.App) {
	w.Advise(model.Remedy{
		Title:   "Read the log",
		Text:    "wait while it makes progress, which %s shows",
		Command: "muster logs " + w.Name + " --follow",
	})
	const acknowledge = " --acknowledge " + model.WarnMigrationInterrupted
	p, command := projects.SettingsOf(w.View, a.Project), "muster app stop "+w.Name+acknowledge
	isOneShot := a.Member != nil && a.Member.OneShot
	switch {
	case a.ReasonCode() == model.BecauseSlowStart:
		command = newerdata.UndoRemedy(p).Command
	case isOneShot && p.Applied != nil && p.Applied.FormerVersion > 0:
		command = newerdata.UndoRemedy(p).Command + acknowledge
	case a.Desired == model.WantTerminated:
		command = "muster instance terminate " + a.ReasonSubject()
	}
	w.Advise(model.Remedy{Title: "Interrupt it", Text: "if it hangs, interrupt it: %s", Command: command})
}

// missedSecrets is empty while an app is being deployed, because the server may yet roll them out.
func (e Explainer) missedSecrets(a *model.App) []string {
	if a.Status == model.AppDeploying {
		return nil
	}
	return catalog.MissedSecrets(e.View, a)
}

func describeMissedSecrets(a *model.App, names []string) string {
	return fmt.Sprintf("app %s runs with a previous value of the secret %s", model.AppPath(a.Project, a.Name),
		strings.Join(names, ", "))
}

func (w answer) explainMissedSecrets(a *model.App) {
	names := w.missedSecrets(a)
	if len(names) == 0 {
		return
	}
	w.Well = false
	w.AddReason("%s, because no rollout with the new value has completed", describeMissedSecrets(a, names))
	w.Advise(model.Remedy{
		Title:   "Set the secret again",
		Text:    "set a value that works, which starts another rollout: %s",
		Command: "muster secret set " + names[0],
	})
}
