package state

import (
	"iter"
	"maps"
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

// stampRelabeling records the time of a change that gives a service other labels.
func (b *Batch) stampRelabeling(c change[model.Service]) {
	if c.before != nil && c.after != nil && !maps.Equal(c.before.Labels, c.after.Labels) {
		c.after.RelabeledAt = new(b.meta.at)
	}
}
