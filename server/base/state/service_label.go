package state

import (
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// byLabel is the index of ServicesWithLabels. A service is in it once for each of its labels.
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

// ServicesWithLabels walks the services of the scope that have all labels of a selector, in order of their number and
// including the removed ones. It begins at an id, or with the first service if that is empty. The selector must not be
// empty.
//
// The walk asks the labels in turn for their next service, and skips all services before that one. So the rarest label
// decides the cost: with env=prod on 10,000 services and team=shop on five, it reads about ten rows.
func ServicesWithLabels(v View, selector model.Map, from model.ServiceID) iter.Seq[*model.Service] {
	keys := keysOfLabels(selector)
	return func(yield func(*model.Service) bool) {
		position := ""
		if from != "" {
			position = string(sequenced(from))
		}
		for turn := 0; ; turn++ {
			service := nextWithLabel(v, keys[turn%len(keys)], position)
			if service == nil {
				return
			}
			if service.Labels.Matches(selector) && v.SeesService(service) && !yield(service) {
				return
			}
			position = string(sequenced(service.ID)) + "\x00"
		}
	}
}

// nextWithLabel returns the first service with a label whose encoded id is not before a position, or nil.
func nextWithLabel(v View, key, position string) *model.Service {
	index := tableService.index(v, byLabel)
	prefix := index.encode(key)
	for service := range tableService.ascend(v, index, prefix+position, prefix) {
		return service
	}
	return nil
}

// WalkServicesWith walks the services that have the labels of a selector, which may be empty, and that keep selects.
func WalkServicesWith(v View, selector model.Map, keep func(*model.Service) bool) Walk {
	if len(selector) == 0 {
		return v.WalkServices(keep)
	}
	var last model.ServiceID
	return func() (*model.Change, bool) {
		for service := range ServicesWithLabels(v, selector, last) {
			if service.ID != last && keep(service) {
				last = service.ID
				return PresentService(v, service), true
			}
		}
		return nil, false
	}
}

// WalkProblemsWith is WalkProblems for the problems of the services that have the labels of a selector. The selector
// must not be empty.
func WalkProblemsWith(v View, selector model.Map, keep func(*Problem) bool) Walk {
	scope := v.Scope
	v.Scope = Everything // a key for some nodes could not walk the problems
	var found []*model.Change
	nextWithProblems := WalkServicesWith(v, selector, func(service *model.Service) bool {
		for key, problem := range Problems.Tagged(v, ofService.Is(string(service.ID))) {
			if SeesProblem(v, scope, problem) && keep(problem) {
				found = append(found, PresentObject(v, Problems.Row(v, key)))
			}
		}
		return len(found) > 0
	})
	return func() (*model.Change, bool) {
		if len(found) == 0 {
			if _, more := nextWithProblems(); !more {
				return nil, false
			}
		}
		first := found[0]
		found = found[1:]
		return first, true
	}
}
