package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/health/appeffects"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/newerdata"
)

const servesUnseen = "its visitors are still served, but the agent of its node is silent"

// App explains an app by its status and by the replicas that have a problem.
func (e Explainer) App(a *model.App) *model.Why {
	path := model.AppPath(a.Project, a.Name)
	w := e.begin(model.KindApp, string(a.ID), path, e.AppVerdict(a))
	w.NoteOutputs(appstate.OutputsOf(e.View, a)...)
	w.Well = a.Status == model.AppRunning || a.Status == model.AppStopped || w.State == string(model.AppCompleted)
	w.Summary = fmt.Sprintf("app %s (%s) is %s with %d of %d replicas ready",
		path, a.ID, w.State, a.ReadyReplicas, a.Replicas)
	if a.Status == model.AppCompleted {
		w.Summary = fmt.Sprintf("app %s (%s) is %s", path, a.ID, w.State)
	}
	switch {
	case w.stillServes(a):
		w.AddReason(servesUnseen)
	case isLeftStopped(a):
		w.adviseOnLeftStopped(a)
	case a.StatusReason != "":
		w.AddReason("%s", a.StatusReason)
	case a.Status == model.AppStopped:
		w.AddReason("it was stopped")
		w.changeApp(a, "Start "+path, "start", "start it: %s", "")
	case a.Status == model.AppCompleted:
		w.AddReason("its program has exited with status 0; muster app restart %s runs it again", path)
	case w.Severity == model.SeverityOK:
		w.AddReason("all of its replicas run release %d and are healthy", a.CurrentRelease)
		w.explainUnchecked(a)
	}
	w.adviseOnOrphan(a)
	w.explainDependencies(a)
	sick := w.replicas(a)
	w.Well = w.Well && !w.failsUnseen(a)
	w.AddSymptoms(e.Facts.SymptomsOf(a.ID))
	w.explainLastKill(a)
	for _, o := range e.platform.VolumeRecordsOf(a) {
		for _, kept := range o.Kept {
			// The copies of moves have their own notice, and matter here only if the volume is lost.
			if kept.LeftBy != model.OperationMove || a.ReasonCode().AwaitsRecovery() {
				w.AddReason("the previous data of %s is kept as %s on %s", o.Name, kept.Name, kept.Node)
			}
		}
	}
	w.explainVolumes(a)
	w.explainFailedMove(a)
	w.adviseOnFormerReplicas(a)
	w.room(a)
	if code := a.ReasonCode(); code == model.BecausePinnedNodeLost || code.AwaitsRecovery() && a.Member == nil {
		w.recover(a)
	}
	w.adviseOnLostNode(a)
	causes := e.findCausesOfFailing(a)
	if code, _, _ := w.overrunOf(a); code != "" {
		w.adviseOnOverrun(a)
	} else {
		w.adviseOnCodeAndData(a, sick, isAnyDown(causes))
	}
	w.adviseOnLostConnections(a)
	w.leadWithCauses(causes)
	return w.WithoutRepetitions()
}

// adviseOnCodeAndData takes back neither a release nor data for an app that an external service keeps from working.
func (w answer) adviseOnCodeAndData(a *model.App, sick, isExcused bool) {
	w.releases(a, sick && !isExcused)
	w.explainDeferredHosts(a)
	w.explainMissedSecrets(a)
	if !isExcused {
		w.explainChangedData(a)
	}
	if !isExcused && a.Member != nil {
		w.explainNewerData(projects.SettingsOf(w.View, a.Project), a)
	}
	if !isExcused {
		w.adviseOnDamagedData(a)
	}
	w.explainOperations(w.platform.OperationsOn(w.View, a))
}

// explainDeferredHosts adds the changes of domains that wait, unless the reason of the project has named them.
func (w answer) explainDeferredHosts(apps ...*model.App) {
	for _, sentence := range hosts.DescribeDeferred(w.View, apps...) {
		if !w.HasSaid(sentence) {
			w.AddReason("%s", sentence)
		}
	}
}

// failsUnseen reports whether a replica keeps crashing or cannot write, which the status of its app does not show.
func (e Explainer) failsUnseen(a *model.App) bool {
	sick, _ := e.sickReplicas(a)
	return slices.ContainsFunc(sick, func(s *model.Service) bool {
		node := e.View.NodeByUID(state.NodeOf(e.View.AnyInstance(s.InstanceID)))
		return e.KeepsCrashing(s) || explain.LacksResources(s, node)
	})
}

// replicas adds the replicas that have a problem, and reports whether the app itself may be the cause of one.
func (w answer) replicas(a *model.App) (own bool) {
	sick, _ := w.sickReplicas(a)
	for _, s := range sick[:min(len(sick), explain.MaxNamed)] {
		if !state.FailsForOwner(s) { // otherwise the reason of the app says it
			w.AddReason("%s is %s: %s", s.Name, w.ServiceState(s), w.ServiceReason(s))
		}
		w.core().AdviseOnMemory(w.View.AnyInstance(s.InstanceID))
		w.LookAt("see %s", string(s.ID), s.Name)
		own = own || !w.ServiceVerdict(s).Stale
	}
	if len(sick) > explain.MaxNamed {
		w.AddReason("%s have a problem too", phrase.Counted(len(sick)-explain.MaxNamed, "other replica"))
	}
	if len(sick) > 0 {
		w.CauseID, w.Evidence = string(sick[0].ID), w.Facts.ServiceEvidence(sick[0])
		if n := w.View.NodeByUID(state.NodeOf(w.View.AnyInstance(sick[0].InstanceID))); explain.IsSilent(n) {
			w.CauseID = string(n.UID)
			w.LookAt("the replica may run without the agent, so check that first: %s", string(n.ID), string(n.ID))
		}
	}
	return own
}

// changeApp advises a command of `muster app` whose mutation is the verb followed by App.
func (w answer) changeApp(a *model.App, title, verb, text, affects string) {
	w.Advise(model.Remedy{
		Title: title, Text: text, Affects: affects,
		Command: "muster app " + verb + " " + w.Name, Mutation: explain.Mutation(verb+"App", "id", a.ID),
	})
}

// room advises on replicas that fit on no node.
func (w answer) room(a *model.App) {
	if a.WaitingReplicas == 0 || !a.ReasonCode().LacksRoom() {
		return
	}
	if reason := a.Reason(); reason.Code == model.BecauseImageMissing {
		w.AdviseOnMissingImage(reason.Subject)
	}
	// The successor of a drained replica would fit on that node too, but a person wants it elsewhere.
	if reason := a.Reason(); reason.Code == model.BecauseNoRoom && reason.Subject != "" && !awaitsOnlyDrain(a) {
		w.AdviseUncordon(model.NodeID(reason.Subject), "the replica would fit on that node, so uncordon it: %s")
		return
	}
	w.Advise(model.Remedy{
		Title: "Add a machine", Text: "add a node, or free capacity on one", Command: "muster token create",
	})
	// The successor of a replica that is drained waits too, and no ready replica must end for it.
	fit := max(a.Replicas-a.WaitingReplicas, a.ReadyReplicas)
	if fit > 0 && fit < a.Replicas && (a.CurrentRelease == 0 || !a.RollsOut()) {
		w.Advise(model.Remedy{
			Title: fmt.Sprintf("Scale to %d", fit), Text: "or run only the replicas that fit: %s",
			Command:  fmt.Sprintf("muster app scale %s %d", w.Name, fit),
			Mutation: explain.Mutation("scaleApp", "id", a.ID, "replicas", fit),
		})
	}
}

func awaitsOnlyDrain(a *model.App) bool { return a.ReadyReplicas >= a.Replicas && !a.RollsOut() }

// releases advises on a rollout that has failed or is paused, and on replicas that fail in the current release.
func (w answer) releases(a *model.App, sick bool) {
	switch failed := w.failedRelease(a); {
	case a.Paused:
		w.Advise(model.Remedy{
			Title: "Resume the rollout", Text: "continue with %s",
			Command: "muster app resume " + w.Name, Mutation: explain.Mutation("resumeRollout", "id", a.ID),
		})
		if a.CurrentRelease > 0 && a.RollsOut() {
			w.adviseRollback(a, a.CurrentRelease, "or undo the rollout with %s")
		}
	case a.Desired != model.WantRunning:
	case failed != nil:
		told := strings.Contains(a.StatusReason, failed.StatusReason)
		if !told && (a.Status == model.AppFailed || a.ReasonCode() == model.BecauseReleaseFailed && !isKept(a)) {
			w.AddReason("%s", failed.StatusReason)
		} else if !told {
			w.AddReason("release %d has failed: %s", failed.Number, failed.StatusReason)
		}
		w.CauseID = failed.ID
		w.Advise(model.Remedy{
			Title: "See the releases", Text: fmt.Sprintf("see why release %d has failed, with %%s", failed.Number),
			Command: "muster app history " + w.Name, Object: string(a.ID),
		})
		if isLeftOver(a) { // deploying again would not touch it
			return
		}
		if a.Member != nil {
			w.explainOutcome(projects.SettingsOf(w.View, a.Project))
			w.lookAtProject(a)
		} else if a.CurrentRelease > 0 {
			w.changeApp(a, fmt.Sprintf("Stay on release %d", a.CurrentRelease), "restart",
				"deploy a corrected release, or make the running release the latest again: %s",
				appeffects.RestartApp(w.View, a).String())
		} else {
			w.changeApp(a, "Remove "+w.Name, "remove", "fix the cause and deploy again, or remove the app: %s",
				appeffects.RemoveApp(w.View, a).String())
		}
	case hasFailedRoute(a):
		w.adviseOnFailedRoute(a)
	case w.awaitsFrontPage(a):
		w.adviseOnFrontPage(a)
	case a.RollsOut() && a.CurrentRelease > 0 && w.Severity.IsProblem():
		w.adviseRollback(a, a.CurrentRelease, "undo the rollout with %s")
	case isKept(a):
		w.Advise(newerdata.UndoRemedyOfApp(projects.SettingsOf(w.View, a.Project), a))
	case sick && !a.RollsOut():
		w.adviseOnFailingReplicas(a)
	}
}

// adviseOnFormerReplicas names the instance for whose end an app waits.
func (w answer) adviseOnFormerReplicas(a *model.App) {
	reason := a.Reason()
	if reason.Code != model.BecauseFormerReplica && reason.Code != model.BecauseVolumeInUse {
		return
	}
	if i := w.View.Instance(model.InstanceID(reason.Subject)); i != nil && i.Status == model.Unknown {
		w.core().TerminateFormerReplica(i)
	}
}
