// Package nodelink lets an agent work with whole assignments and whole reports, while only their changes are
// transferred. It stores nothing: after a failed report or a restart, the next transfer is complete.
package nodelink

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
)

// Link is the state of one node. The zero value is ready to use. Its methods are safe for concurrent use.
type Link struct {
	assigned atomic.Pointer[knownAssignments]
	reported atomic.Pointer[knownReport]
}

// knownAssignments has the instances of a node according to the answer with a tag. It is never modified.
type knownAssignments struct {
	tag string
	// allowsPartial reports that the server can send and receive only some services of an instance.
	allowsPartial bool
	instances     map[model.InstanceID]*model.Assignment
}

// Assignments fetches the changes, and returns all assignments. Results share the maps and lists of instances.
func (l *Link) Assignments(fetch func(since string) (*model.AssignmentChanges, error)) (*model.Assignments, error) {
	last := cmp.Or(l.assigned.Load(), &knownAssignments{})
	changes, err := fetch(last.tag)
	if err != nil {
		return nil, err
	}
	all, instances := changes.Assignments, map[model.InstanceID]*model.Assignment{}
	if !changes.Complete {
		maps.Copy(instances, last.instances)
	}
	for _, id := range changes.Gone {
		delete(instances, id)
	}
	for _, a := range all.Instances {
		if previous := instances[a.ID]; previous != nil && slices.Contains(changes.Partial, a.ID) {
			a = withUnchangedServices(a, previous)
		}
		instances[a.ID] = a
	}
	l.assigned.Store(&knownAssignments{
		tag:           cmp.Or(changes.PartialTag, changes.Tag),
		allowsPartial: changes.PartialTag != "",
		instances:     instances,
	})
	all.Instances = make([]*model.Assignment, 0, len(instances))
	for _, a := range instances {
		all.Instances = append(all.Instances, new(*a))
	}
	slices.SortFunc(all.Instances, func(a, b *model.Assignment) int { // by number
		return cmp.Or(cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	return all, nil
}

// withUnchangedServices returns a complete copy of a partial assignment.
func withUnchangedServices(partial, previous *model.Assignment) *model.Assignment {
	whole := new(*partial)
	whole.Services = slices.Clone(previous.Services)
	for _, service := range partial.Services {
		isSame := func(other *model.ServiceAssignment) bool { return other.ID == service.ID }
		if k := slices.IndexFunc(previous.Services, isSame); k >= 0 {
			whole.Services[k] = service
		} else {
			whole.Services = append(whole.Services, service)
		}
	}
	return whole
}
