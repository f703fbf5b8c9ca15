package effects

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// DrainNode describes drainNode.
func DrainNode(node *model.Node) Sentences {
	return Sentences{
		"node " + string(node.ID) + " gets no new instances until you uncordon it, and replicas of apps move away",
	}
}

// RemoveNode describes removeNode. movable has the instances that a drain moves to other nodes first.
func RemoveNode(v View, node *model.Node, movable []model.InstanceID) Sentences {
	var moved, lost []string
	for instance := range v.InstancesOn(node.UID) {
		switch {
		case instance.Status == model.Terminated:
		case slices.Contains(movable, instance.ID):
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

// ForgetNode describes forgetNode.
func ForgetNode(v View, node *model.Node) Sentences {
	var terminated, kept []string
	for instance := range v.InstancesOn(node.UID) {
		switch {
		case instance.Status == model.Terminated:
		case state.IsPersistent(instance):
			kept = append(kept, InstanceName(instance))
		default:
			terminated = append(terminated, InstanceName(instance))
		}
	}
	return Sentences{"node " + string(node.ID) + " is deleted, so that a machine can join under its name with a new token"}.
		Naming("these instances are terminated", terminated).
		Naming("these persistent instances stay lost until you recover them", kept)
}
