package explain

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// adviseInstanceRecovery offers the backups of a persistent instance whose node is lost.
func (w Answer) adviseInstanceRecovery(i *model.Instance) {
	if w.AdviseOnEndedKey(w.View.NodeByUID(i.NodeUID)) || !state.IsPersistent(i) {
		return
	}
	o := w.View.VolumeRecord(i.Root.Volume)
	if o != nil {
		for _, kept := range o.Kept {
			w.AddReason("the previous data of %s is kept as %s on %s", o.Name, kept.Name, kept.Node)
		}
	}
	if o == nil || len(o.Backups) == 0 || o.Backups[0].Foreign {
		w.AddReason("its root volume %s has no backup", i.Root.Volume)
		return
	}
	w.Advise(model.Remedy{
		Title:    "Recover " + i.Name,
		Text:     "if its node is lost, continue from the backup of " + o.Backups[0].At.Format(time.RFC3339) + ": %s",
		Command:  "muster instance recover " + string(i.ID),
		Mutation: Mutation("recoverInstance", "id", i.ID),
		Affects:  "instance " + i.Name + " starts on another node, without what was written after that backup",
	})
}

// explainClone explains a clone that waits for its volumes.
func (w Answer) explainClone(i *model.Instance) {
	w.AddReason("it is a clone that waits for its volumes: %s", i.StatusReason)
	operation := state.ClonePrefix + string(i.ID)
	w.Advise(model.Remedy{
		Title:    "Cancel the clone",
		Text:     "wait for the clone, or cancel it: %s",
		Command:  "muster operations " + operation + " --cancel",
		Mutation: Mutation("cancelOperation", "id", operation),
		Affects:  "the clone is terminated, and its original stays as it is",
	})
}

// adviseNodeReturn says how the node of a LOST instance brings it back.
func (w Answer) adviseNodeReturn(i *model.Instance, alternative string) {
	if n := w.View.NodeByUID(state.NodeOf(i)); n != nil && n.Forgotten {
		w.Advise(model.Remedy{
			Title: "Join again", Text: "if the forgotten node still has its disk, let it join again; or " + alternative,
		})
		return
	}
	w.Advise(model.Remedy{Title: "Wait", Text: "wait for its node, which brings it back, or " + alternative})
}
