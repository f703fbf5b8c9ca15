package state

import (
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster"
)

const (
	tableInstance table[muster.Instance] = "instance"

	byStatus = "status"
)

func instances() kind[muster.InstanceID, muster.Instance] {
	return kind[muster.InstanceID, muster.Instance]{
		table: tableInstance, log: muster.KindInstance,
		key:      func(i *muster.Instance) muster.InstanceID { return i.ID },
		encode:   InstanceNumber,
		revision: func(i *muster.Instance) *int64 { return &i.Revision },

		loaded: func(s *muster.State) []*muster.Instance { return s.Instances },
		saved: func(b *muster.Batch) (*[]*muster.Instance, *[]muster.InstanceID) {
			return &b.Instances, &b.DeletedInstances
		},
		logged: func(c *muster.Change) **muster.Instance { return &c.Instance },

		indexes:   instanceIndexes,
		sequence:  muster.InstanceSequence,
		status:    func(i *muster.Instance) (string, string) { return string(i.Status), i.StatusReason },
		mayBecome: mayBecome[muster.InstanceStatus],
		facets:    func(i *muster.Instance) *muster.Facets { return &muster.Facets{Labels: i.Labels, NodeUID: i.NodeUID} },
		changed:   (*Batch).instanceChanged,
	}
}

func instanceIndexes() []*memdb.IndexSchema {
	return []*memdb.IndexSchema{
		index(byNode, func(i *muster.Instance) muster.NodeUID { return i.NodeUID }, optional),
		index(byName, givenName, optional),
		index(byStatus, func(i *muster.Instance) muster.InstanceStatus { return i.Status }, text),
	}
}

// instanceChanged updates the allocations of nodes and the services of the instance.
func (b *Batch) instanceChanged(c change[muster.Instance]) {
	if c.before != nil && c.after != nil { // see serviceChanged
		c.after.DesiredRevision = max(c.after.DesiredRevision, c.before.DesiredRevision)
	}
	if i := c.after; c.desired {
		i.DesiredRevision = i.Revision
		b.Nudges[i.NodeUID] = Nudge{Instance: i.ID, DesiredRevision: i.Revision}
	}
	b.account(c.before, c.after)
	b.follow(c)
}

// Instance writes an instance. The caller passes a copy and does not change it afterwards.
func (w *Writes) Instance(i *muster.Instance, reason string) { w.add(instances().write(i, reason)) }

// Assign writes an instance and raises the desired revision of its node.
func (w *Writes) Assign(i *muster.Instance, reason string) { w.add(instances().assign(i, reason)) }

// Forget deletes an instance and its services.
func (w *Writes) Forget(i *muster.Instance, reason string) { w.add(instances().remove(i, reason)) }

// Instance returns the instance, or nil.
func (v View) Instance(id muster.InstanceID) *muster.Instance {
	i := v.AnyInstance(id)
	if i == nil || !v.Scope.SeesInstance(v, i) {
		return nil
	}
	return i
}

// AnyInstance returns the instance, also when it is outside of the scope, or nil.
func (v View) AnyInstance(id muster.InstanceID) *muster.Instance {
	return tableInstance.get(v, byID, id)
}

// Instances walks all instances in order of their number.
func (v View) Instances() iter.Seq[*muster.Instance] { return v.seen(tableInstance.all(v, byID)) }

// InstancesFrom walks the instances from an id on. An empty id means all instances.
func (v View) InstancesFrom(id muster.InstanceID) iter.Seq[*muster.Instance] {
	if id == "" {
		return v.Instances()
	}
	return v.seen(tableInstance.from(v, byID, id))
}

// HasInstances reports whether the node has an instance, also outside of the scope.
func (v View) HasInstances(uid muster.NodeUID) bool { return tableInstance.get(v, byNode, uid) != nil }

// InstancesOn walks a node's instances in order of their number.
func (v View) InstancesOn(uid muster.NodeUID) iter.Seq[*muster.Instance] {
	return v.seen(tableInstance.all(v, byNode, uid))
}

// InstancesIn walks the instances in a status in order of their number.
func (v View) InstancesIn(s muster.InstanceStatus) iter.Seq[*muster.Instance] {
	return v.seen(tableInstance.all(v, byStatus, s))
}

// WalkInstances walks the instances that keep selects.
func (v View) WalkInstances(keep func(*muster.Instance) bool) Walk {
	return instances().walk(v, byID, func(i *muster.Instance) bool { return v.Scope.SeesInstance(v, i) && keep(i) })
}

// NodeOf returns the node of an instance, or "" when the instance is nil or has none.
func NodeOf(i *muster.Instance) muster.NodeUID {
	if i == nil {
		return ""
	}
	return i.NodeUID
}
