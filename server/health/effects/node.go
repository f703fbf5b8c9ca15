package effects

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// DrainNode describes drainNode.
func DrainNode(node *model.Node) Sentences {
	return Sentences{
		"node " + string(node.ID) + " gets no new instances until you uncordon it, and replicas of apps move away",
	}
}

// RemoveNode describes removeNode.
func RemoveNode(v View, node *model.Node, movesReplicas bool) Sentences {
	var moved, lost []string
	for instance := range v.InstancesOn(node.UID) {
		switch {
		case instance.Status == model.Terminated:
		case movesReplicas && node.Status == model.Healthy && base.ReplicaIn(v, instance) != nil:
			moved = append(moved, InstanceName(instance))
		default:
			lost = append(lost, InstanceName(instance))
		}
	}
	return Sentences{"node " + string(node.ID) + " leaves the cluster; to let the machine join again, forget the " +
		"removed node, and create a new token"}.
		Naming("the removal waits until these replicas have moved", moved).
		Naming("these instances are lost", lost)
}
