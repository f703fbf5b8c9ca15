package state

import (
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// tableFormerLabels has the labels that services have lost since the state was loaded. It is not stored.
const tableFormerLabels table[formerLabels] = "previous labels"

// maxFormerLabels limits the sets of labels that are remembered for one service.
const maxFormerLabels = 4

// formerLabels has the newest sets of labels that a service has had before its present ones.
type formerLabels struct {
	service model.ServiceID
	sets    []formerSet // the oldest first
	// unknownUntil is when the service lost the labels that it had before the first set. Zero: it had no others.
	unknownUntil time.Time
}

type formerSet struct {
	labels model.Map
	until  time.Time
}

func formerLabelsSchema() *tableSchema {
	return tableFormerLabels.schema(primaryText(func(row *formerLabels) model.ServiceID { return row.service }))
}

// stampRelabeling records the time of a change that gives a service other labels, and the labels that it loses.
func (b *Batch) stampRelabeling(c change[model.Service]) {
	switch {
	case c.before == nil:
	case c.after == nil:
		if row := tableFormerLabels.get(b.View, byID, c.before.ID); row != nil {
			tableFormerLabels.delete(b, row)
		}
	case !maps.Equal(c.before.Labels, c.after.Labels):
		b.rememberLabels(c.before)
		c.after.RelabeledAt = new(b.meta.at)
	}
}

func (b *Batch) rememberLabels(before *model.Service) {
	row := formerLabels{service: before.ID}
	if known := tableFormerLabels.get(b.View, byID, before.ID); known != nil {
		row = *known
	} else if before.RelabeledAt != nil {
		row.unknownUntil = *before.RelabeledAt
	}
	row.sets = append(slices.Clone(row.sets), formerSet{labels: before.Labels, until: b.meta.at})
	if len(row.sets) > maxFormerLabels {
		row.unknownUntil, row.sets = row.sets[0].until, row.sets[1:]
	}
	tableFormerLabels.put(b, &row)
}

// FormerLabels returns the sets of labels that a service has lost at a time or later. isComplete is false if some of
// them are unknown, as after a restart of the server.
func FormerLabels(v View, service *model.Service, since time.Time) (sets []model.Map, isComplete bool) {
	if service.RelabeledAt == nil || service.RelabeledAt.Before(since) {
		return nil, true
	}
	row := tableFormerLabels.get(v, byID, service.ID)
	if row == nil {
		return nil, false
	}
	for _, set := range row.sets {
		if !set.until.Before(since) {
			sets = append(sets, set.labels)
		}
	}
	return sets, row.unknownUntil.Before(since)
}
