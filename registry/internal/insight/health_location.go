package insight

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// hasNewNode reports whether an instance has moved. Its first placement matters only to a filter that depends on nodes.
func (d *derivation) hasNewNode() bool {
	if !hasMoved(d.cause) {
		return false
	}
	dependsOnNodes := d.nodeID != nil || d.namesObject() || !d.scope.All()
	return d.cause.Previous.NodeUID != "" || dependsOnNodes
}

const nameHasLeft = "nothing in it has the watched name any longer"

// dropPreviousNode takes out the node to which an instance has led the filter before its move or its end. The instance
// may have been deleted since.
func (d *derivation) dropPreviousNode() {
	instance := d.cause.Instance
	if !d.namesObject() || !d.instance.matchesInstance(instance) {
		return
	}
	mayHaveService := !d.service.isSet() || d.service.name != "" || d.namesInstance(instance.ID, d.cause.Revision)
	if hasMoved(d.cause) && mayHaveService {
		d.dropNode(d.cause.Previous.NodeUID, "instance "+string(instance.ID)+" has moved to another node")
	}
	if d.instance.name != "" && instance.Status == model.Terminated {
		d.dropNode(instance.NodeUID, nameHasLeft)
	}
}

// followMove takes services out of a filter by their previous node, and adds the new node to a filter by instance.
func (d *derivation) followMove(instance *model.Instance) {
	if d.namesObject() && d.namesInstance(instance.ID, d.cause.Revision) {
		d.addNode(d.v.NodeByUID(instance.NodeUID))
	}
	if d.matchesNode(instance.NodeUID) || !d.node.mayHaveBeen(d.cause.Previous.NodeUID) {
		return
	}
	d.dropServices(instance, "it has moved to another node")
}

// followRename exchanges the services and the node in a filter by the previous or the new name of an instance.
func (d *derivation) followRename(instance *model.Instance) {
	const reason = "its instance has another name"
	if d.instance.matchesInstance(instance) {
		d.addNode(d.v.NodeByUID(instance.NodeUID))
		d.addPresent(d.instanceAndServices(instance)...)
	} else if before := instanceBefore(d.cause); d.instance.matchesInstance(before) {
		d.dropServices(before, reason)
		d.dropNode(instance.NodeUID, reason)
	}
}

// dropServices takes out the services of an instance, also removed ones, whose removal may no longer have matched.
func (d *derivation) dropServices(instance *model.Instance, reason string) {
	for _, service := range d.v.ServicesOf(instance.ID) {
		if d.wantsServiceIn(instance, service) {
			d.addLeft(state.PresentService(d.v, service), reason)
		}
	}
}

// followNodeName exchanges the contents of the nodes that have had the watched name.
func (d *derivation) followNodeName() {
	const reason = "its node no longer has the watched name"
	uids := d.node.namesakes(d.cause)
	for _, uid := range uids {
		for instance := range d.v.InstancesOn(uid) {
			if d.matchesNode(uid) && d.snapshotHasInstance(instance) {
				d.addPresent(state.PresentInstance(d.v, instance))
			} else if !d.matchesNode(uid) && d.wantsInstanceAnywhere(instance, atPresent) {
				d.addLeft(state.PresentInstance(d.v, instance), reason)
			}
		}
	}
	for _, service := range servicesOn(d.v, uids) {
		instance := instanceOf(d.v, service)
		switch {
		case service.Gone():
		case d.matchesNode(instance.NodeUID):
			d.addPresent(state.PresentService(d.v, service))
		case d.wantsServiceIn(instance, service):
			d.addLeft(state.PresentService(d.v, service), reason)
		}
	}
}

// followServiceName brings the instance and the node of a new service with the watched name into the subscription, and
// takes them out after its removal.
func (d *derivation) followServiceName() {
	service, instance := d.cause.Service, state.InstanceOfChanged(d.v, d.cause)
	if d.service.name == "" || instance == nil || !d.service.matches(string(service.ID), service.Name, instance.AppPath) {
		return
	}
	switch {
	case !d.service.matchesEndpoint(service):
	case d.cause.Previous == nil:
		d.addNode(d.v.NodeByUID(instance.NodeUID))
		d.addPresent(state.PresentInstance(d.v, instance))
	case service.Gone() && !d.namesInstance(instance.ID, atPresent):
		d.dropInstance(instance)
		d.dropNode(instance.NodeUID, nameHasLeft)
	}
}

// dropInstance takes the instance of a removed service out. If it was deleted since, the event has only its id.
func (d *derivation) dropInstance(instance *model.Instance) {
	object := state.PresentInstance(d.v, instance)
	if !d.wantsKind(model.KindInstance) || !d.scope.SeesChange(d.v, object) {
		return
	}
	d.addLeft(object, nameHasLeft)
	if d.v.AnyInstance(instance.ID) == nil {
		object.Instance = nil
	}
}

// dropNode takes a node out of a filter by instance or service, unless that still leads to it.
func (d *derivation) dropNode(uid model.NodeUID, reason string) {
	node := d.v.NodeByUID(uid)
	if node != nil && d.wantsKind(model.KindNode) && d.project == "" && !d.snapshotHasNode(node) {
		d.addLeft(state.PresentNode(d.v, node), reason)
	}
}
