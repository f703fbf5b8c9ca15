package state

import (
	"cmp"
	"encoding/binary"
	"iter"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	tableInstance table[model.Instance] = "instance"

	byStatus   = "status"
	byCloning  = "cloning"  // see PendingClones
	byLifetime = "lifetime" // see ExpiredInstances
	bySettling = "settling" // see SettledInstances
	byUnfit    = "unfit"    // see UnfitInstances
)

func instances() kind[model.InstanceID, model.Instance] {
	return kind[model.InstanceID, model.Instance]{
		table: tableInstance, log: model.KindInstance,
		key:      func(i *model.Instance) model.InstanceID { return i.ID },
		encode:   InstanceNumber,
		revision: func(i *model.Instance) *int64 { return &i.Revision },

		loaded: func(s *model.State) []*model.Instance { return s.Instances },
		saved: func(b *model.Batch) (*[]*model.Instance, *[]model.InstanceID) {
			return &b.Instances, &b.DeletedInstances
		},
		logged: func(c *model.Change) **model.Instance { return &c.Instance },

		indexes:   instanceIndexes,
		sequence:  model.InstanceSequence,
		status:    func(i *model.Instance) (string, string) { return string(i.Status), i.StatusReason },
		mayBecome: mayBecome[model.InstanceStatus],
		changed:   (*Batch).instanceChanged,
		uses:      instanceUses,

		changedFacets: instanceFacets,
	}
}

func instanceFacets(_ View, before, after *model.Instance) *model.Facets {
	facets := &model.Facets{
		Labels:   before.Labels,
		NodeUID:  before.NodeUID,
		Type:     new(before.Type),
		Severity: InstanceSeverity(before),
	}
	facets.HadOtherReason = facets.Severity == InstanceSeverity(after) &&
		InstanceRecordReason(before) != InstanceRecordReason(after)
	if before.Name != after.Name {
		facets.Name = before.Name
	}
	if before.NodeUID != "" && before.NodeUID != after.NodeUID {
		facets.MovedInstance = before
	}
	return facets
}

func instanceIndexes() []*tableIndex {
	return []*tableIndex{
		index(byNode, func(i *model.Instance) model.NodeUID { return i.NodeUID }, optional),
		index(byName, givenName, optional),
		index(byStatus, func(i *model.Instance) model.InstanceStatus { return i.Status }, text),
		index(byCloning, cloningKey, optional),
		index(byUnconfined, unconfinedKey, optional),
		index(byLifetime, func(i *model.Instance) *model.Instance { return i }, expiryKey),
		index(bySettling, func(i *model.Instance) *model.Instance { return i }, settlingKey),
		index(byUnfit, unfitKey, optional),
		index(byProject, plainProjectKey, optional),
		labelIndex(instanceLabels),
	}
}

// expiryKey orders the instances whose lifetime still counts by its end.
func expiryKey(i *model.Instance) []byte {
	if i.ExpiresAt == nil || i.Desired == model.WantTerminated {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(i.ExpiresAt.UnixMilli()))
}

// ExpiredInstances returns the instances that have reached their maxLifetime, and whose termination has not begun. It
// ignores the scope.
func ExpiredInstances(v View, now time.Time) (expired []*model.Instance) {
	for i := range tableInstance.all(v, byLifetime) {
		if i.ExpiresAt.After(now) {
			break
		}
		expired = append(expired, i)
	}
	return expired
}

func settlingKey(i *model.Instance) []byte {
	if i.SettlesAfter == 0 || i.Status != model.Running || i.StartedAt == nil {
		return nil
	}
	return text(i.ID)
}

// SettledInstances returns the instances that have run long enough to end their crash loops. It ignores the scope.
func SettledInstances(v View, now time.Time) (settled []*model.Instance) {
	for i := range tableInstance.all(v, bySettling) {
		if now.Sub(*i.StartedAt).Abs() >= i.SettlesAfter {
			settled = append(settled, i)
		}
	}
	return settled
}

func unfitKey(i *model.Instance) string {
	if i.Ephemeral && i.Status == model.Pending && i.ReasonCode() != model.BecauseQueued {
		return i.ProjectName()
	}
	return ""
}

// UnfitInstances walks the ephemeral instances in the queue that no node could take even after the others have ended.
// It yields up to a number of those of each project at once.
func UnfitInstances(v View, most int) iter.Seq[[]*model.Instance] {
	return func(yield func([]*model.Instance) bool) {
		for from := "\x01"; ; {
			var ofProject []*model.Instance
			for i := range v.seen(tableInstance.from(v, byUnfit, from)) {
				if len(ofProject) == most || len(ofProject) > 0 && i.ProjectName() != ofProject[0].ProjectName() {
					break
				}
				ofProject = append(ofProject, i)
			}
			if len(ofProject) == 0 || !yield(ofProject) {
				return
			}
			from = ofProject[0].ProjectName() + "\x01"
		}
	}
}

const byUnconfined = "unconfined"

func unconfinedKey(i *model.Instance) string {
	if i.OwnerPath() == "" && i.HasUnchosenSysAdmin() {
		return byUnconfined
	}
	return ""
}

// UnconfinedInstances walks the instances without an owner in which root has SYS_ADMIN over the node, although nobody has
// chosen that. It ignores the scope.
func UnconfinedInstances(v View) iter.Seq[*model.Instance] {
	return tableInstance.all(v, byUnconfined, byUnconfined)
}

// instanceChanged updates the allocations of nodes and the services of the instance.
func (b *Batch) instanceChanged(c change[model.Instance]) {
	if c.before != nil && c.after != nil { // see serviceChanged
		c.after.DesiredRevision = max(c.after.DesiredRevision, c.before.DesiredRevision)
	}
	if i := c.after; c.desired {
		i.DesiredRevision = i.Revision
		b.Nudges[i.NodeUID] = Nudge{Instance: i.ID, DesiredRevision: i.Revision}
	}
	b.account(c.before, c.after)
	if NodeOf(c.before) != "" && NodeOf(c.before) != NodeOf(c.after) {
		b.deleteResident(c.before)
	}
	b.indexResident(cmp.Or(c.after, c.before).ID)
	noteRelabeling(b, string(cmp.Or(c.after, c.before).ID), c, instanceLabels)
	b.updateMaintenancesIn(c)
	b.follow(c)
}

// Instance writes an instance. The caller passes a copy and does not change it afterwards.
func (w *Writes) Instance(i *model.Instance, reason string) { w.add(instances().write(i, reason)) }

// Assign writes an instance and raises the desired revision of its node.
func (w *Writes) Assign(i *model.Instance, reason string) { w.add(instances().assign(i, reason)) }

// Forget deletes an instance and its services.
func (w *Writes) Forget(i *model.Instance, reason string) { w.add(instances().remove(i, reason)) }

// Instance returns the instance, or nil.
func (v View) Instance(id model.InstanceID) *model.Instance {
	i := v.AnyInstance(id)
	if i == nil || !v.Scope.SeesInstance(v, i) {
		return nil
	}
	return i
}

// AnyInstance returns the instance, also when it is outside of the scope, or nil.
func (v View) AnyInstance(id model.InstanceID) *model.Instance {
	return tableInstance.get(v, byID, id)
}

// Instances walks all instances in order of their number.
func (v View) Instances() iter.Seq[*model.Instance] { return v.seen(tableInstance.all(v, byID)) }

// InstancesFrom walks the instances from an id on. An empty id means all instances.
func (v View) InstancesFrom(id model.InstanceID) iter.Seq[*model.Instance] {
	return v.seen(tableInstance.from(v, byID, id))
}

// HasInstances reports whether the node has an instance, also outside of the scope.
func (v View) HasInstances(uid model.NodeUID) bool { return tableInstance.get(v, byNode, uid) != nil }

// InstancesOn walks a node's instances in order of their number.
func (v View) InstancesOn(uid model.NodeUID) iter.Seq[*model.Instance] {
	return v.seen(tableInstance.all(v, byNode, uid))
}

// InstancesIn walks the instances in a status in order of their number.
func (v View) InstancesIn(s model.InstanceStatus) iter.Seq[*model.Instance] {
	return v.seen(tableInstance.all(v, byStatus, s))
}

// WalkInstances walks the instances that keep selects.
func (v View) WalkInstances(keep func(*model.Instance) bool) Walk {
	return instances().walk(v, byID, func(i *model.Instance) bool { return v.Scope.SeesInstance(v, i) && keep(i) })
}

// NodeOf returns the node of an instance, or "" when the instance is nil or has none.
func NodeOf(i *model.Instance) model.NodeUID {
	if i == nil {
		return ""
	}
	return i.NodeUID
}
