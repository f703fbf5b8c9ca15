package model

import (
	"context"
	"slices"
	"strings"
)

// GroupKey identifies a ServiceGroup.
type GroupKey struct {
	Kind    ChangeKind // KindApp or KindService
	Project string     // in lower case
	Name    string
}

// ID returns the key as text, such as app/shop/web.
func (k GroupKey) ID() string {
	return strings.ToLower(string(k.Kind)) + "/" + k.Project + "/" + k.Name
}

// ServiceGroup is the replicas of an app, or the other services of a project that share a name.
type ServiceGroup struct {
	GroupKey
	Severity Severity
	Reason   string // for WARNING and CRITICAL
	Counts   SeverityCounts
	Removed  bool // only its history is left

	// ListServices and ReadUptime compute what few queries ask for.
	ListServices func(PageInput) (*ServiceConnection, error)
	ReadUptime   func(ctx context.Context, days int) (*Uptime, error)
}

// Services returns a page of the services in Counts.
func (g *ServiceGroup) Services(first *int, after *string) (*ServiceConnection, error) {
	return g.ListServices(PageInput{First: first, After: after})
}

// Uptime returns the history of some days including today, or nil if the caller can see none. INVALID: days is not
// between 1 and MaxUptimeDays.
func (g *ServiceGroup) Uptime(ctx context.Context, days int) (*Uptime, error) {
	if days < 1 || days > MaxUptimeDays {
		return nil, InvalidField("days", "%d is not between 1 and %d", days, MaxUptimeDays)
	}
	return g.ReadUptime(ctx, days)
}

// SeverityCounts has numbers of services or groups.
type SeverityCounts struct {
	OK, Idle, Busy, Warning, Critical int
	// Unchecked counts what is OK only because it has no check. OK does not include it.
	Unchecked int
}

// Add counts one more with a severity.
func (c *SeverityCounts) Add(severity Severity) {
	switch severity {
	case SeverityOK:
		c.OK++
	case SeverityIdle:
		c.Idle++
	case SeverityBusy:
		c.Busy++
	case SeverityWarning:
		c.Warning++
	case SeverityCritical:
		c.Critical++
	}
}

// Total returns the sum of the counts.
func (c SeverityCounts) Total() int {
	return c.OK + c.Idle + c.Busy + c.Warning + c.Critical + c.Unchecked
}

// ServiceGroupFilter selects groups. The zero value matches all that are not removed.
type ServiceGroupFilter struct {
	ID          *string    `json:"id,omitempty"`
	Project     *string    `json:"project,omitempty"`
	Name        *string    `json:"name,omitempty"`
	Search      string     `json:"search,omitempty"` // a part of PROJECT/NAME, in any case
	Severity    []Severity `json:"severity,omitempty"`
	Labels      Map        `json:"labels,omitempty"` // of the app, or of any one service
	WithRemoved bool       `json:"withRemoved,omitempty"`
}

// MatchesKey reports whether a key fits ID, Project, Name and Search.
func (f *ServiceGroupFilter) MatchesKey(key GroupKey) bool {
	switch {
	case f.ID != nil && *f.ID != key.ID(),
		f.Project != nil && ProjectName(*f.Project) != key.Project,
		f.Name != nil && *f.Name != key.Name:
		return false
	case f.Search == "":
		return true
	}
	path := key.Project + "/" + strings.ToLower(key.Name)
	return len(f.Search) <= len(path) && strings.Contains(path, strings.ToLower(f.Search))
}

// MatchesSeverity reports whether a severity fits the filter.
func (f *ServiceGroupFilter) MatchesSeverity(severity Severity) bool {
	return len(f.Severity) == 0 || slices.Contains(f.Severity, severity)
}

// ServiceGroupEdge is a group with its cursor.
type ServiceGroupEdge struct {
	Cursor string
	Node   *ServiceGroup
}

// ServiceGroupConnection is a page of groups.
type ServiceGroupConnection struct {
	Edges    []*ServiceGroupEdge
	PageInfo *PageInfo
	Counts   SeverityCounts // of the groups on all pages
}

// TotalCount returns the number of groups on all pages.
func (c *ServiceGroupConnection) TotalCount() int { return c.Counts.Total() }

// Nodes returns the objects of the page.
func (c *ServiceGroupConnection) Nodes() []*ServiceGroup {
	return nodesOf(c.Edges, func(e *ServiceGroupEdge) *ServiceGroup { return e.Node })
}
