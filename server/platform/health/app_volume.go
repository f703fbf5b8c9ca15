package health

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// explainVolumes adds the missing volumes of an app, and the warnings about its volumes.
func (w answer) explainVolumes(a *model.App) {
	for _, o := range w.platform.VolumeRecordsOf(a) {
		n := w.View.NodeByUID(o.Home)
		if n == nil || n.Status != model.Healthy {
			continue
		}
		for _, c := range n.Conditions {
			if c.Code == model.MissingVolume && c.Object == o.Name {
				w.Well = false
				if a.WaitingReplicas == 0 { // otherwise its status says so
					w.AddReason("%s", c.Message)
				}
				w.core().AdviseOnMissingVolume(n, c)
			}
		}
	}
	for _, warning := range w.platform.WarningsOf(w.View, a) {
		if w.Severity.IsProblem() && warning.Code == model.WarnFeedPrivate {
			continue // it would read as a cause
		}
		if warning.Acknowledge == "" {
			w.AddReason("%s. To avoid that, %s", warning.Message, warning.Avoid)
			continue
		}
		w.AddReason("%s. To avoid that, %s. If it is intended, %s", warning.Message, warning.Avoid, warning.Acknowledge)
	}
}

// adviseOnEmptyRecovery reports whether the recovery of an app would give up data, and then advises it without a
// mutation: that should take more than a click.
func (w answer) adviseOnEmptyRecovery(a *model.App) bool {
	command, emptied := volumes.RecoverCommand(w.View, a)
	if len(emptied) > 0 {
		w.Advise(model.Remedy{
			Title:   "Start without the data",
			Text:    "there is no backup of " + explain.Some(emptied) + "; if that data is lost, start without it: %s",
			Command: command,
		})
	}
	return len(emptied) > 0
}

func (w answer) recover(a *model.App) {
	if w.adviseOnEndedKeyOfApp(a) || w.stillServes(a) || w.adviseOnEmptyRecovery(a) {
		return
	}
	affects := w.Name + " starts on another node"
	for _, o := range w.platform.VolumeRecordsOf(a) {
		if len(o.Backups) > 0 && !o.Backups[0].Foreign {
			affects += fmt.Sprintf("; volume %s loses what was written after %s",
				o.Name, o.Backups[0].At.UTC().Format(time.RFC3339))
		}
	}
	affects += "; keep a lost node off until it can reach the server, or it may run the app a second time"
	w.changeApp(a, "Recover "+w.Name, "recover", "if its node or disk will not return: %s", affects)
}

// adviseOnEndedKeyOfApp is AdviseOnEndedKey for the nodes that have the data or the replicas of an app.
func (w answer) adviseOnEndedKeyOfApp(a *model.App) bool {
	for _, volume := range w.platform.VolumeRecordsOf(a) {
		if w.core().AdviseOnEndedKey(w.View.NodeByUID(volume.Home)) {
			return true
		}
	}
	for replica := range w.View.ReplicasOf(a.ID) {
		if w.core().AdviseOnEndedKey(w.View.NodeByUID(state.NodeOfService(w.View, replica))) {
			return true
		}
	}
	return false
}
