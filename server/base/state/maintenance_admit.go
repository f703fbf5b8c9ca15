package state

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// This file keeps maintenances right while services and nodes change, whichever mutation changes them.

func (b *Batch) hasHadMaintenance() bool { return b.meta.Sequences[model.MaintenanceSequence] > 0 }

// admitService puts a service that is about to be written into the maintenances that it begins to match. So no record
// and no event shows the service without them.
func (b *Batch) admitService(c change[model.Service]) {
	if !b.hasHadMaintenance() {
		return
	}
	now := candidateOf(b.View, c.after)
	entered := beginsToMatch(b.View, candidateOf(b.View, c.before), now)
	if c.before == nil && now.service != nil {
		entered = append(entered, b.takeOverMaintenances(now, c.actor)...)
	}
	c.after.Maintenance = b.coverageAfterEntering(c.after, entered)
}

func (b *Batch) coverageAfterEntering(s *model.Service, entered []*model.Maintenance) *model.Maintenance {
	if len(entered) == 0 {
		return s.Maintenance
	}
	present := MaintenancesOf(b.View, s)
	entered = slices.DeleteFunc(entered, func(m *model.Maintenance) bool { return slices.Contains(present, m) })
	slices.SortFunc(entered, CompareMaintenances)
	entered = slices.CompactFunc(entered, func(a, b *model.Maintenance) bool { return a.ID == b.ID })
	return CoverageAfter(b.View, s, Admission{Into: entered, At: b.meta.at, IsLate: true})
}

// takeOverMaintenances returns the maintenances that a new service has from the removed one with its identity. Those of
// that one service get the new id as their target.
func (b *Batch) takeOverMaintenances(heir candidate, actor model.Actor) (begun []*model.Maintenance) {
	v, s := b.View, heir.service
	all := slices.Collect(Where(maintenancesWith(v, awaiting.Is(IdentityOf(v, s))), func(m *model.Maintenance) bool {
		return isLeaving(v, v.Service(*m.Target.ServiceID))
	}))
	if previous := Predecessor(v, s); previous != nil {
		all = append(all, slices.DeleteFunc(MaintenancesOf(v, previous), func(m *model.Maintenance) bool {
			return !passesOn(m, previous, s)
		})...)
	}
	for _, m := range all {
		if !heir.isInScopeOf(v, m) {
			continue
		}
		if m.Target.ServiceID != nil {
			m = new(*m)
			m.Target.ServiceID = new(s.ID)
			b.putMaintenance(m, actor, "its service has returned")
		}
		if !m.IsPlanned {
			begun = append(begun, m)
		}
	}
	return begun
}

// passesOn reports whether a maintenance passes from a removed service to its successor through the record of the former.
func passesOn(m *model.Maintenance, previous, successor *model.Service) bool {
	switch {
	case !m.IsStanding:
		return !m.ByRegistrar && previous.RemoveAfter > 0 && successor.RemoveAfter > 0
	case m.OfNode: // a new instance on another node is how a service escapes the work on this one
		return !successor.OwnsInstance
	}
	return m.Target.ServiceID == nil // the others are found without that record
}

// updateMaintenances follows up the change of a service.
func (b *Batch) updateMaintenances(c change[model.Service]) {
	if !b.hasHadMaintenance() {
		return
	}
	if c.before == nil {
		b.releasePredecessor(c.after, c.actor)
		return
	}
	b.deleteUnusedMaintenances(c.before, c.actor)
	if c.after != nil && c.after.Desired == model.WantTerminated && c.before.Desired != model.WantTerminated {
		b.endWithRemoval(c.after, c.actor)
	}
}

// releasePredecessor takes a removed service out of its maintenances once its successor is covered.
func (b *Batch) releasePredecessor(s *model.Service, actor model.Actor) {
	if s.Maintenance == nil {
		return
	}
	if previous := Predecessor(b.View, s); previous != nil && previous.Maintenance != nil {
		previous = previous.Clone()
		previous.Maintenance = nil
		services().write(previous, "its maintenance continues for "+string(s.ID)).apply(b, actor)
	}
}

// deleteUnusedMaintenances deletes the maintenances whose last service has just left them, unless they are standing.
func (b *Batch) deleteUnusedMaintenances(before *model.Service, actor model.Actor) {
	for _, id := range maintenanceKeys(before) {
		m := Maintenance(b.View, model.MaintenanceID(id))
		if m != nil && !m.IsStanding && tableService.get(b.View, byMaintenance, id) == nil {
			b.deleteMaintenance(m, actor, "it covers no service any more")
		}
	}
}

// endWithRemoval ends those maintenances of one service that the key which removes the service has set. So a script can
// drain, remove and register a service, while the restart of a program doesn't end an operator's maintenance.
func (b *Batch) endWithRemoval(s *model.Service, actor model.Actor) {
	for _, m := range standingOf(b.View, model.MaintenanceTarget{ServiceID: &s.ID}) {
		if m.SetBy == actor.Key && s.RemoveAfter == 0 {
			b.deleteMaintenance(m, actor, "its service was removed")
		}
	}
}

// updateMaintenancesIn follows up the change of an instance.
func (b *Batch) updateMaintenancesIn(c change[model.Instance]) {
	if !b.hasHadMaintenance() || c.before == nil || c.after == nil {
		return
	}
	if c.before.NodeUID != c.after.NodeUID {
		b.moved = append(b.moved, c.before)
	}
	if isTerminating(c.before) || !isTerminating(c.after) {
		return
	}
	for _, s := range b.View.ServicesOf(c.after.ID) {
		if s.OwnsInstance {
			b.endWithRemoval(s, c.actor)
			continue
		}
		for _, m := range standingOf(b.View, model.MaintenanceTarget{ServiceID: &s.ID}) { // it cannot return
			b.deleteMaintenance(m, c.actor, "the instance of its service was terminated")
		}
	}
}

// AdmitMovedServices puts the services whose instances have got another node into the maintenances that they match
// there. It runs after the mutation, which may still write copies of those services that it has made before the move.
func (b *Batch) AdmitMovedServices(actor model.Actor) {
	for _, former := range b.moved {
		for _, s := range b.View.ServicesOf(former.ID) {
			now := candidateOf(b.View, s)
			entered := beginsToMatch(b.View, candidate{now.service, former.NodeUID}, now)
			if covered := b.coverageAfterEntering(s, entered); covered != s.Maintenance {
				s = s.Clone()
				s.Maintenance = covered
				services().write(s, "its node is in maintenance").apply(b, actor)
			}
		}
	}
	b.moved = nil
}

// expireMaintenancesOf lets the time of a node's maintenances run out when the node is forgotten.
func (b *Batch) expireMaintenancesOf(c change[model.Node]) {
	if c.before == nil || c.after != nil && !c.after.Forgotten {
		return
	}
	for _, m := range standingOf(b.View, model.MaintenanceTarget{NodeUID: c.before.UID}) {
		if !m.IsOver(b.meta.at) {
			m = new(*m)
			m.Until = new(b.meta.at)
			b.putMaintenance(m, c.actor, "its node was forgotten")
		}
	}
}

func standingOf(v View, target model.MaintenanceTarget) []*model.Maintenance {
	all := MaintenancesOfTarget(v, (&model.Maintenance{Target: target}).TargetKey())
	return slices.Collect(Where(all, func(m *model.Maintenance) bool { return m.IsStanding }))
}

func (b *Batch) putMaintenance(m *model.Maintenance, actor model.Actor, reason string) {
	w := &Writes{}
	_ = PutMaintenance(w, m, reason) // it was decoded from JSON, so it can be encoded
	b.applySteps(actor, w)
}

func (b *Batch) deleteMaintenance(m *model.Maintenance, actor model.Actor, reason string) {
	w := &Writes{}
	DeleteMaintenance(b.View, w, m.ID, reason)
	b.applySteps(actor, w)
}
