package state

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// tableFormerLabels has the labels that objects have lost since the state was loaded. It is not stored.
const tableFormerLabels table[formerLabels] = "previous labels"

// maxFormerLabels limits the sets of labels that are remembered for one object.
const maxFormerLabels = 4

// formerLabels has the newest sets of labels that an object has had before its present ones.
type formerLabels struct {
	object string      // its id in the change log
	sets   []formerSet // the oldest first
	// droppedUntil is when the object lost the newest set that is no longer in sets. Zero: none was dropped.
	droppedUntil time.Time
}

type formerSet struct {
	labels model.Map
	until  time.Time
}

func formerLabelsSchema() *tableSchema {
	return tableFormerLabels.schema(primaryText(func(row *formerLabels) string { return row.object }))
}

// stampRelabeling records the time of a change that gives a service other labels, and the labels that it loses.
func (b *Batch) stampRelabeling(c change[model.Service]) {
	if noteRelabeling(b, string(cmp.Or(c.after, c.before).ID), c, serviceLabels) {
		c.after.RelabeledAt = new(b.meta.at)
	}
}

// noteRelabeling remembers the labels that a change takes from an object, and reports whether it changes any.
func noteRelabeling[T any](b *Batch, id string, c change[T], labelsOf func(*T) model.Map) (isRelabeled bool) {
	switch {
	case c.before == nil:
	case c.after == nil:
		if row := tableFormerLabels.get(b.View, byID, id); row != nil {
			tableFormerLabels.delete(b, row)
		}
	case !maps.Equal(labelsOf(c.before), labelsOf(c.after)):
		b.rememberLabels(id, labelsOf(c.before))
		return true
	}
	return false
}

func (b *Batch) rememberLabels(id string, labels model.Map) {
	row := formerLabels{object: id}
	if known := tableFormerLabels.get(b.View, byID, id); known != nil {
		row = *known
	}
	row.sets = append(slices.Clone(row.sets), formerSet{labels: labels, until: b.meta.at})
	if len(row.sets) > maxFormerLabels {
		row.droppedUntil, row.sets = row.sets[0].until, row.sets[1:]
	}
	tableFormerLabels.put(b, &row)
}

// FormerLabels returns the sets of labels that an object has lost at a time or later, by its id in the change log.
// isComplete is false if some of them may be unknown, as after a restart of the server.
func FormerLabels(v View, id string, since time.Time) (sets []model.Map, isComplete bool) {
	if service := tableService.get(v, byID, model.ServiceID(id)); service != nil {
		if service.RelabeledAt == nil || service.RelabeledAt.Before(since) { // only a service stores that time
			return nil, true
		}
	}
	isComplete = v.Meta().loadedAt.Before(since)
	row := tableFormerLabels.get(v, byID, id)
	if row == nil {
		return nil, isComplete
	}
	for _, set := range row.sets {
		if !set.until.Before(since) {
			sets = append(sets, set.labels)
		}
	}
	return sets, isComplete && row.droppedUntil.Before(since)
}
