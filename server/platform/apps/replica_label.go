package apps

import (
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// labelReplicas gives the labels of their releases to the replicas that lack them, because an earlier version of muster
// has started them. No process depends on the labels of a service, so the nodes get no new assignments.
//
// It reads all replicas, so it does nothing once a call has found none that lacks its labels.
func (r *Area) labelReplicas(ctx context.Context) {
	if r.areReplicasLabeled {
		return
	}
	r.areReplicasLabeled = true
	for apps := range slices.Chunk(slices.Collect(appstate.Apps(r.View())), appsPerCommit) {
		r.CommitStep(ctx, "label the replicas of apps", func(v View, w *Writes) error {
			for _, app := range apps {
				for replica := range v.ReplicasOf(app.ID) {
					labels := state.LabelsFromOwner(v, replica)
					if replica.Gone() || len(labels) == 0 || maps.Equal(labels, replica.Labels) {
						continue
					}
					r.areReplicasLabeled = false // the commit may fail
					next := replica.Clone()
					next.Labels = labels
					w.Service(next, "it has got the labels of its app")
				}
			}
			return nil
		})
	}
}
