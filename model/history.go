package model

import (
	"cmp"
	"time"
)

// Moment names a point in the change log. Exactly one field is set.
type Moment struct {
	Cursor *Cursor
	Time   *time.Time
}

// DifferenceKind says how an object differs between two moments.
type DifferenceKind string

// The kinds of differences.
const (
	DifferenceAdded   DifferenceKind = "ADDED"
	DifferenceChanged DifferenceKind = "CHANGED"
	DifferenceDeleted DifferenceKind = "DELETED"
)

// Difference compares an object at two moments.
type Difference struct {
	Kind          DifferenceKind
	Before, After *Change // its newest changes then; nil where it did not exist
	Fields        []FieldChange
}

// DifferenceEdge is a difference with its cursor.
type DifferenceEdge struct {
	Cursor string
	Node   *Difference
}

// DifferenceConnection is a page of differences.
type DifferenceConnection struct {
	Edges      []*DifferenceEdge
	PageInfo   *PageInfo
	TotalCount int
}

// TimelineFilter selects changes and audit entries.
type TimelineFilter struct {
	Changes  *bool // nil: true
	Audit    *bool // nil: true
	Kinds    []ChangeKind
	ObjectID *string
	Text     *string
	Since    *time.Time
	Until    *time.Time
}

// TimelineEntry is a change or an audit entry.
type TimelineEntry struct {
	At     time.Time
	Change *Change
	Audit  *AuditEntry
}

// TimelineEdge is an entry of the timeline with its cursor.
type TimelineEdge struct {
	Cursor string
	Node   *TimelineEntry
}

// TimelineConnection is a page of the timeline.
type TimelineConnection struct {
	Edges    []*TimelineEdge
	PageInfo *PageInfo
}

// UsageHistory is the resource usage of an object over time.
type UsageHistory struct {
	Step   time.Duration
	Points []*UsagePoint // oldest first; steps without a report are missing
}

// UsagePoint is the average usage in one step.
type UsagePoint struct {
	At         time.Time
	CPUPercent float64
	MemoryMB   int
}

// ObjectName returns the name of the changed object for people.
func (c *Change) ObjectName() string {
	switch {
	case c.Node != nil:
		return string(c.Node.ID)
	case c.Instance != nil:
		return c.Instance.Name
	case c.Service != nil:
		return c.Service.Name
	case c.App != nil:
		return AppPath(c.App.Project, c.App.Name)
	case c.Image != nil:
		return c.Image.Name
	case c.Entry != nil:
		return c.Entry.Service + " at " + c.Entry.Address
	case c.VolumeRecord != nil:
		return c.VolumeRecord.Name
	}
	if p := c.Problem(); p != nil {
		return cmp.Or(p.Subject, p.Code)
	}
	return c.ObjectID
}

// PastState is the cluster as it was at a position of the change log.
type PastState struct {
	Cursor Cursor
	At     time.Time
	Reader any // answers queries about that time; a *registry.Registry
}
