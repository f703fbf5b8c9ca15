package state

import (
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// maintenances are stored by id. A maintenance doesn't list its services, which may be thousands: each service names its
// maintenances, and the index byMaintenance finds the services of one.
const maintenances = Kind[model.Maintenance](model.KindMaintenance)

const byMaintenance = "maintenance"

// The tags of maintenances.
const (
	numbered   Tag = "number/" // in the order of their numbers
	ofTarget   Tag = "target/" // by their TargetKey
	endingAt   Tag = "until/"  // those that end by themselves, in the order of their ends
	startingAt Tag = "start/"  // those that are planned, in the order of their beginnings
	admitting  Tag = "admits/" // standing ones of nodes and selectors that have begun, by admissionKey
	awaiting   Tag = "awaits/" // standing ones of single services, by IdentityOf
	counted    Tag = "counts/" // standing ones of nodes and selectors, by the project of their scope
)

func maintenanceTags(m *model.Maintenance) []Tag {
	tags := []Tag{numbered.Is(sortable(SequenceNumber(string(m.ID)))), ofTarget.Is(m.TargetKey())}
	if m.Until != nil {
		tags = append(tags, endingAt.Is(sortable(m.Until.UnixMicro())))
	}
	if m.IsPlanned {
		tags = append(tags, startingAt.Is(sortable(m.Since.UnixMicro())))
	}
	switch {
	case !m.IsStanding:
		return tags
	case m.Target.ServiceID != nil:
		return append(tags, awaiting.Is(m.Target.Identity))
	case !m.IsPlanned:
		tags = append(tags, admitting.Is(admissionKey(m.Target)))
	}
	return append(tags, counted.Is(m.Scope.Project))
}

func sortable(n int64) string { return fmt.Sprintf("%019d", n) }

// maintenanceKeys returns the maintenances of a service. A removed one keeps those that will cover it if it returns.
func maintenanceKeys(s *model.Service) (ids []string) {
	if s.Maintenance == nil {
		return nil
	}
	for _, ref := range s.Maintenance.Coverage.By {
		mayReturn := ref.IsStanding || s.RemoveAfter > 0 && !ref.ByRegistrar
		if !s.Gone() || mayReturn {
			ids = append(ids, string(ref.ID))
		}
	}
	return ids
}

// PutMaintenance writes a maintenance. The same mutation has to write the services that it covers.
func PutMaintenance(w *Writes, m *model.Maintenance, reason string) error {
	w.add(stepFunc(func(b *Batch) { b.sequence(model.MaintenanceSequence, SequenceNumber(string(m.ID))) }))
	return maintenances.Put(w, string(m.ID), m, nil, reason)
}

// DeleteMaintenance deletes a maintenance. The same mutation has to write the services that it has covered.
func DeleteMaintenance(v View, w *Writes, id model.MaintenanceID, reason string) {
	maintenances.Delete(v.Unrestricted(), w, string(id), reason)
}

// Maintenance returns a maintenance, or nil. It ignores the scope.
func Maintenance(v View, id model.MaintenanceID) *model.Maintenance {
	return maintenances.Get(v.Unrestricted(), string(id))
}

// MaintenancesAfter walks the maintenances whose numbers are above that of an id, which may be empty. It ignores the
// scope.
func MaintenancesAfter(v View, id model.MaintenanceID) iter.Seq[*model.Maintenance] {
	return taggedMaintenances(v, numbered, numbered.Is(sortable(SequenceNumber(string(id))+1)))
}

// MaintenancesOfTarget walks the maintenances with a TargetKey. It ignores the scope.
func MaintenancesOfTarget(v View, key string) iter.Seq[*model.Maintenance] {
	return maintenancesWith(v, ofTarget.Is(key))
}

// CountedMaintenances walks the standing maintenances of nodes and selectors that the keys of a project have set, or all
// other keys if the project is empty.
func CountedMaintenances(v View, project string) iter.Seq[*model.Maintenance] {
	return maintenancesWith(v, counted.Is(project))
}

// PlannedMaintenances walks the maintenances that have not begun, in the order of their beginnings. It ignores the scope.
func PlannedMaintenances(v View) iter.Seq[*model.Maintenance] {
	return taggedMaintenances(v, startingAt, startingAt)
}

func maintenancesWith(v View, tag Tag) iter.Seq[*model.Maintenance] {
	return taggedMaintenances(v, tag+"\x00", tag+"\x00")
}

// TimedMaintenances walks the maintenances that end by themselves, in the order of their ends. It ignores the scope.
func TimedMaintenances(v View) iter.Seq[*model.Maintenance] {
	return taggedMaintenances(v, endingAt, endingAt)
}

// taggedMaintenances walks the maintenances with a tag that has a prefix, from the tag first on.
func taggedMaintenances(v View, prefix, first Tag) iter.Seq[*model.Maintenance] {
	const kind = string(maintenances) + ":"
	return func(yield func(*model.Maintenance) bool) {
		for row := range tableObject.ascend(v, tableObject.index(v, byTag), kind+string(first), kind+string(prefix)) {
			if !yield(maintenances.decode(row)) {
				return
			}
		}
	}
}

// CoveredServices walks the services of the scope that a maintenance covers, in order of their number, with the removed
// ones that can return. It begins after an id, or with the first service if that is empty.
func CoveredServices(v View, id model.MaintenanceID, after model.ServiceID) iter.Seq[*model.Service] {
	index := tableService.index(v, byMaintenance)
	prefix := index.encode(string(id))
	first := prefix
	if after != "" {
		first += string(sequenced(after)) + "\x00"
	}
	return Where(tableService.ascend(v, index, first, prefix), v.SeesService)
}

// MaintenancesOf returns the maintenances that cover a service, oldest first. It ignores the scope. The caller may
// change the slice, but not the maintenances.
func MaintenancesOf(v View, s *model.Service) (all []*model.Maintenance) {
	if old := OldMaintenanceOf(v, s); old != nil { // only in a past state or the change log
		return []*model.Maintenance{old}
	}
	for _, id := range maintenanceKeys(s) {
		if m := Maintenance(v, model.MaintenanceID(id)); m != nil { // s may be older than the view
			all = append(all, m)
		}
	}
	return all
}

// OldMaintenanceOf returns a copy of the maintenance that a service has in the format of 0.12.0, with its target, or
// nil. Of the removed services, only a lease keeps a maintenance, and only one that an operator has set for that lease.
// Version 0.12.0 left removed services as they were when it ended the maintenance of a node or a selector.
func OldMaintenanceOf(v View, s *model.Service) *model.Maintenance {
	if s.Maintenance == nil || s.Maintenance.ID != "" {
		return nil
	}
	m := *s.Maintenance
	switch {
	case m.OfNode:
		m.Target.NodeUID = NodeOfService(v, s)
		if node := v.Unrestricted().NodeByUID(m.Target.NodeUID); node != nil {
			m.Target.NodeID = new(node.ID)
		}
	case m.SelectorText != "":
		m.Target.Selector = parseSelectorText(m.SelectorText)
	default:
		m.Target.ServiceID = new(s.ID)
	}
	awaitsLease := s.RemoveAfter > 0 && m.Target.ServiceID != nil && !m.ByRegistrar
	if s.Gone() && !awaitsLease {
		return nil
	}
	if m.ByRegistrar {
		m.Target.Registrar = RegistrarOf(s)
	}
	m.SelectorText = ""
	return &m
}

// parseSelectorText is the inverse of model.MaintenanceTarget.SelectorText.
func parseSelectorText(text string) model.Map {
	rest := strings.TrimPrefix(text, "map[")
	next := func() (word string, found bool) {
		quoted, err := strconv.QuotedPrefix(strings.TrimLeft(rest, ": "))
		if err != nil {
			return "", false
		}
		rest = strings.TrimLeft(rest, ": ")[len(quoted):]
		word, err = strconv.Unquote(quoted)
		return word, err == nil
	}
	selector := model.Map{}
	for key, found := next(); found; key, found = next() {
		selector[key], _ = next()
	}
	return selector
}
