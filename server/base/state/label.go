package state

import (
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// byLabel is an index of nodes, instances, services and owners. A row is in it once for each of its labels.
const byLabel = "label"

// labelKey is unambiguous, because no label contains a zero byte.
func labelKey(name, value string) string { return name + "\x00" + value }

func labelKeys(service *model.Service) []string { return keysOfLabels(service.Labels) }

func keysOfLabels(labels model.Map) (keys []string) {
	for name, value := range labels {
		keys = append(keys, labelKey(name, value))
	}
	slices.Sort(keys)
	return keys
}

func labelIndex[T any](labelsOf func(*T) model.Map) *tableIndex {
	return listIndex(byLabel, func(row *T) []string { return keysOfLabels(labelsOf(row)) })
}

func nodeLabels(node *model.Node) model.Map             { return node.Labels }
func instanceLabels(instance *model.Instance) model.Map { return instance.Labels }
func serviceLabels(service *model.Service) model.Map    { return service.Labels }
func ownerLabels(owner *Owner) model.Map                { return owner.Labels }

// selectRows returns a function that returns the rows with all labels of a selector one by one, and then nil. It begins
// at an encoded id. The selector must not be empty.
//
// It asks the labels in turn for their next row, and skips all rows before that one. So the rarest label decides the
// cost: with env=prod on 10,000 services and team=shop on five, it reads about ten rows.
func selectRows[T any](v View, t table[T], labelsOf func(*T) model.Map, selector model.Map, position string) func() *T {
	keys, turn := keysOfLabels(selector), 0
	return func() *T {
		for {
			row := t.firstFrom(v, byLabel, keys[turn%len(keys)], position)
			if row == nil {
				return nil
			}
			turn++
			position = t.index(v, byID).idOf(row) + "\x00"
			if labelsOf(row).Matches(selector) {
				return row
			}
		}
	}
}

// firstFrom returns the first row with a key in an index whose encoded id is not before a position, or nil.
func (t table[T]) firstFrom(v View, name, key, position string) *T {
	index := t.index(v, name)
	prefix := index.encode(key)
	for row := range t.ascend(v, index, prefix+position, prefix) {
		return row
	}
	return nil
}

// ServicesWithLabels walks the services of the scope that have all labels of a selector, in order of their number and
// including the removed ones. It begins at an id, or with the first service if that is empty. The selector must not be
// empty.
func ServicesWithLabels(v View, selector model.Map, from model.ServiceID) iter.Seq[*model.Service] {
	return func(yield func(*model.Service) bool) {
		position := ""
		if from != "" {
			position = string(sequenced(from))
		}
		next := selectRows(v, tableService, serviceLabels, selector, position)
		for service := next(); service != nil; service = next() {
			if v.SeesService(service) && !yield(service) {
				return
			}
		}
	}
}

// InstancesWithLabels walks the instances of the scope that have all labels of a selector, in order of their number and
// including the terminated ones. The selector must not be empty.
func InstancesWithLabels(v View, selector model.Map) iter.Seq[*model.Instance] {
	return func(yield func(*model.Instance) bool) {
		next := selectRows(v, tableInstance, instanceLabels, selector, "")
		for instance := next(); instance != nil; instance = next() {
			if v.Scope.SeesInstance(v, instance) && !yield(instance) {
				return
			}
		}
	}
}

// WalkServicesWith walks the services that have the labels of a selector, which may be empty, and that keep selects.
func WalkServicesWith(v View, selector model.Map, keep func(*model.Service) bool) Walk {
	if len(selector) == 0 {
		return v.WalkServices(keep)
	}
	return walkRows(v, selectRows(v, tableService, serviceLabels, selector, ""), PresentService,
		func(service *model.Service) bool { return v.SeesService(service) && keep(service) })
}

// WalkLabeled returns a walk each for the nodes, instances, services and owners of the scope that have all labels of a
// selector, including those that have ended. The selector must not be empty.
func WalkLabeled(v View, selector model.Map) []Walk {
	return []Walk{
		walkRows(v, selectRows(v, tableNode, nodeLabels, selector, ""), PresentNode,
			func(node *model.Node) bool { return v.Scope.Project() == "" && v.Scope.SeesNode(node) }),
		walkRows(v, selectRows(v, tableInstance, instanceLabels, selector, ""), PresentInstance,
			func(instance *model.Instance) bool { return v.Scope.SeesInstance(v, instance) }),
		walkRows(v, selectRows(v, tableService, serviceLabels, selector, ""), PresentService, v.SeesService),
		walkRows(v, selectRows(v, tableOwner, ownerLabels, selector, ""), PresentOwner,
			func(owner *Owner) bool { return v.Scope.SeesProject(owner.Project) }),
	}
}

// Labeled yields the objects of WalkLabeled.
func Labeled(v View, selector model.Map) iter.Seq[*model.Change] {
	return func(yield func(*model.Change) bool) {
		for _, walk := range WalkLabeled(v, selector) {
			for object, more := walk(); more; object, more = walk() {
				if !yield(object) {
					return
				}
			}
		}
	}
}

func walkRows[T any](v View, next func() *T, present func(View, *T) *model.Change, keep func(*T) bool) Walk {
	return func() (*model.Change, bool) {
		for row := next(); row != nil; row = next() {
			if keep(row) {
				return present(v, row), true
			}
		}
		return nil, false
	}
}

// WalkProblemsWith is WalkProblems for the problems whose subjects have the labels of a selector. The selector must not
// be empty.
func WalkProblemsWith(v View, selector model.Map, keep func(*Problem) bool) Walk {
	whole := v.Unrestricted() // a key for some nodes could not walk the problems
	subjects := WalkLabeled(whole, selector)
	var found []*model.Change
	return func() (*model.Change, bool) {
		for len(found) == 0 && len(subjects) > 0 {
			subject, more := subjects[0]()
			if !more {
				subjects = subjects[1:]
				continue
			}
			for key, problem := range Problems.Tagged(whole, ofSubject.Is(subject.ObjectID)) {
				if SeesProblem(whole, v.Scope, problem) && keep(problem) {
					found = append(found, PresentObject(whole, Problems.Row(whole, key)))
				}
			}
		}
		if len(found) == 0 {
			return nil, false
		}
		first := found[0]
		found = found[1:]
		return first, true
	}
}

// HasLabels reports whether the objects of a kind have labels by which selectors find them.
func HasLabels(v View, kind model.ChangeKind) bool {
	return kind == model.KindNode || kind == model.KindInstance || kind == model.KindService || IsOwnerKind(v, kind)
}

// LabelsOf returns the present labels of an object, by its kind and its id in the change log. It ignores the scope.
// exists is false if the object is deleted, or its kind has no labels.
func LabelsOf(v View, kind model.ChangeKind, id string) (labels model.Map, exists bool) {
	switch {
	case kind == model.KindNode:
		return labelsOfRow(tableNode.get(v, byID, model.NodeUID(id)), nodeLabels)
	case kind == model.KindInstance:
		return labelsOfRow(tableInstance.get(v, byID, model.InstanceID(id)), instanceLabels)
	case kind == model.KindService:
		return labelsOfRow(tableService.get(v, byID, model.ServiceID(id)), serviceLabels)
	case IsOwnerKind(v, kind):
		return labelsOfRow(tableOwner.get(v, byID, model.OwnerID(id)), ownerLabels)
	}
	return nil, false
}

func labelsOfRow[T any](row *T, labelsOf func(*T) model.Map) (model.Map, bool) {
	if row == nil {
		return nil, false
	}
	return labelsOf(row), true
}

// LabelsAround returns the labels of an object before and after a change. They are the same for a new object.
//
// The labels of an owner are not in its record, so after has its present ones, and none once it is deleted. A reader
// that is behind still ends with the right owners, because each change records the labels from before it.
func LabelsAround(v View, change *model.Change) (before, after model.Map) {
	switch change.Kind {
	case model.KindService:
		if change.Previous == nil || change.Previous.ServiceLabels == nil {
			return change.Service.Labels, change.Service.Labels
		}
		return *change.Previous.ServiceLabels, change.Service.Labels
	case model.KindNode:
		after = change.Node.Labels
	case model.KindInstance:
		after = change.Instance.Labels
	default:
		after, _ = LabelsOf(v, change.Kind, change.ObjectID)
	}
	if change.Previous == nil {
		return after, after
	}
	return change.Previous.Labels, after
}
