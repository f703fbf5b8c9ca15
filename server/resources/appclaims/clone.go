package appclaims

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

func findClones(v View, _ claims.Subject) (found []*claims.Operation) {
	for i := range state.PendingClones(v) {
		found = append(found, OfClone(v, i))
	}
	return found
}

// OfClone returns the operation of a clone that waits for its volumes. It reserves the clone's capacity and the names of
// its volumes. Only its backup holds the original.
func OfClone(v View, i *model.Instance) *claims.Operation {
	c := i.Root.Cloning
	o := &claims.Operation{Record: string(i.ID), Jobs: []string{c.Job}}
	o.ID, o.Kind, o.Subject = state.ClonePrefix+o.Record, model.OperationClone, i.Name
	o.Summary = fmt.Sprintf("instance %s is being cloned as %s", c.Original, i.Name)
	o.Step, o.Actor, o.StartedAt = i.StatusReason, c.Actor, i.CreatedAt
	o.Arriving, o.Arrival = []*model.Instance{i}, i.PinnedNode
	j := appstate.VolumeJob(v, c.Job)
	if j == nil {
		return o
	}
	if !j.Ended() { // the clone's next step needs the names, and checks them again
		o.Hold(claims.Swaps, claims.Instance(i))
	}
	if j.Status == model.JobWaiting {
		o.WaitsFor = j.StatusReason
	}
	isInstalled := j.Kind == model.RestoreJob && j.Status == model.JobSucceeded
	if !isInstalled && j.Task != model.RenameTask {
		o.CancelCommand = "muster operations " + o.ID + " --cancel"
	}
	return o
}

// localCloneAfter returns the volumes of a backup that a clone will restore on the same node, with their new names.
func localCloneAfter(v View, job string) model.Map {
	for i := range state.PendingClones(v) {
		if c := i.Root.Cloning; c.Job == job && appstate.VolumeJob(v, job).NodeUID == i.PinnedNode {
			return c.Volumes
		}
	}
	return nil
}
