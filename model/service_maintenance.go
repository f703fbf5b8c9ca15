package model

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// KindMaintenance is the kind of a Maintenance in the change log.
const KindMaintenance ChangeKind = "MAINTENANCE"

// MaintenanceSequence is the name of the sequence of maintenance ids.
const MaintenanceSequence = "maintenance"

// MaxMaintenance is the longest duration of a maintenance that ends by itself.
const MaxMaintenance = 365 * 24 * time.Hour

// The highest numbers of maintenances for nodes and selectors: of one project's keys, and of all other keys.
const (
	MaxProjectMaintenances  = 100
	MaxOperatorMaintenances = 1000
)

// MaintenanceID identifies a maintenance, such as mnt-3.
type MaintenanceID string

// MaintenanceIDOf returns the id with a number.
func MaintenanceIDOf(n int64) MaintenanceID { return MaintenanceID("mnt-" + strconv.FormatInt(n, 10)) }

// Maintenance keeps the services that it covers out of the discovery feed, and from raising alerts. It doesn't list
// those services: each service has a copy of the maintenance that ends last, with the Coverage of that service.
type Maintenance struct {
	// ID is empty in a maintenance in the format of 0.12.0, which exists only in its service.
	ID     MaintenanceID     `json:"id,omitempty"`
	Target MaintenanceTarget `json:"target,omitzero"`
	Reason string            `json:"reason"`
	Since  time.Time         `json:"since"`
	Until  *time.Time        `json:"until"`  // nil: it does not end by itself
	OfNode bool              `json:"ofNode"` // its target is a node
	// ByRegistrar reports that a REGISTRAR key has set it, and not an operator.
	ByRegistrar bool `json:"byRegistrar,omitempty"`
	// IsStanding reports that it also covers the services that match later, and lasts without any. Otherwise it goes with
	// its last service, as those of a REGISTRAR and of 0.13.0 do.
	IsStanding bool `json:"isStanding,omitempty"`
	// Scope has the nodes or the project of the key that has set a standing maintenance, and SetBy is that key.
	Scope KeyScope `json:"scope,omitzero"`
	SetBy KeyID    `json:"setBy,omitempty"`
	// StartsAt is the time that the request has given, if any. IsPlanned is true until the maintenance has begun.
	StartsAt  time.Time `json:"startsAt,omitzero"`
	IsPlanned bool      `json:"isPlanned,omitempty"`
	// Edition counts the changes that requests have made.
	Edition int `json:"edition,omitempty"`
	// SelectorText is the selector in the format of 0.12.0, as MaintenanceTarget.SelectorText returns it.
	SelectorText string `json:"selector,omitempty"`

	Coverage Coverage `json:"coverage,omitzero"` // only in the copy that a service has
}

// Coverage says which maintenances cover a service.
type Coverage struct {
	By    []MaintenanceRef `json:"by"`    // oldest first
	Since time.Time        `json:"since"` // from when some maintenance has covered it without a break
}

// MaintenanceRef names a maintenance that covers a service.
type MaintenanceRef struct {
	ID          MaintenanceID `json:"id"`
	Edition     int           `json:"edition,omitempty"` // so that each change gives the service a new settingsVersion
	ByRegistrar bool          `json:"byRegistrar,omitempty"`
	IsStanding  bool          `json:"isStanding,omitempty"`
	// IsLate reports that the service began to match later, so that no request for the maintenance has listed it.
	IsLate bool `json:"isLate,omitempty"`
}

// IsLateFor returns MaintenanceRef.IsLate for one of the maintenances.
func (c Coverage) IsLateFor(id MaintenanceID) bool {
	return slices.ContainsFunc(c.By, func(ref MaintenanceRef) bool { return ref.ID == id && ref.IsLate })
}

// MayBeForgotten reports whether the service that has this copy stays out for ever, although no request has listed it.
func (m *Maintenance) MayBeForgotten() bool {
	isListed := func(ref MaintenanceRef) bool { return !ref.IsLate }
	return m.Until == nil && m.ID != "" && !slices.ContainsFunc(m.Coverage.By, isListed)
}

// CoveredSince returns when the service that has this copy went into maintenance.
func (m *Maintenance) CoveredSince() time.Time { return cmp.Or(m.Coverage.Since, m.Since) }

// IsOver reports whether the end of a maintenance has come.
func (m *Maintenance) IsOver(now time.Time) bool { return m.Until != nil && !now.Before(*m.Until) }

// TargetKey is the same for two maintenances if one request addresses both: they have the same target, and either
// operators have set both, or one REGISTRAR has.
func (m *Maintenance) TargetKey() string {
	setter := "operator"
	if m.ByRegistrar {
		setter = "registrar " + string(m.Target.Registrar)
	}
	switch {
	case m.Target.ServiceID != nil:
		return setter + " service " + string(*m.Target.ServiceID)
	case m.Target.Selector != nil:
		return setter + " selector " + m.Target.SelectorText()
	}
	return setter + " node " + string(m.Target.NodeUID)
}

// MaintenanceTarget is what a maintenance was set for. It has one of ServiceID, NodeID and Selector.
type MaintenanceTarget struct {
	ServiceID *ServiceID `json:"serviceId,omitempty"` // it follows a service that returns with a new id
	Identity  string     `json:"identity,omitempty"`  // of that service, by which a standing maintenance knows it again
	NodeID    *NodeID    `json:"nodeId,omitempty"`
	NodeUID   NodeUID    `json:"nodeUid,omitempty"`
	Selector  Map        `json:"selector,omitzero"`
	Registrar KeyID      `json:"registrar,omitempty"` // the REGISTRAR key that has set the maintenance
}

// SelectorText returns the selector as map["key":"value" ...], sorted by key, or "" if there is none.
func (t MaintenanceTarget) SelectorText() string {
	if t.Selector == nil {
		return ""
	}
	return fmt.Sprintf("%q", map[string]string(t.Selector))
}

// MaintenanceEdge is a maintenance with its cursor.
type MaintenanceEdge struct {
	Cursor string
	Node   *Maintenance
}

// MaintenanceConnection is a page of maintenances. Count returns the number on all pages.
type MaintenanceConnection struct {
	Edges    []*MaintenanceEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of maintenances on all pages.
func (c *MaintenanceConnection) TotalCount() int { return c.Count() }

// Nodes returns the objects of the page.
func (c *MaintenanceConnection) Nodes() []*Maintenance {
	return nodesOf(c.Edges, func(e *MaintenanceEdge) *Maintenance { return e.Node })
}

// SetMaintenanceInput begins, changes or ends the maintenance of services. It has exactly one of ServiceID,
// ServiceIDs, Selector and NodeID.
type SetMaintenanceInput struct {
	ServiceID ServiceID      `json:"serviceId,omitempty"` // or its name
	NodeID    string         `json:"nodeId,omitempty"`
	Reason    string         `json:"reason,omitempty"`
	Duration  *time.Duration `json:"duration,omitempty"` // nil: until it is ended
	StartsAt  *time.Time     `json:"startsAt,omitempty"` // nil: at once
	End       bool           `json:"end,omitempty"`

	ServiceIDs []ServiceID `json:"serviceIds,omitzero"` // or their names
	// Selector matches the services that have all of these labels, and that the caller may change.
	Selector    Map      `json:"selector,omitzero"`
	Acknowledge []string `json:"acknowledge,omitempty"`

	// KeepEnd changes only the reason of a present maintenance.
	KeepEnd bool `json:"keepEnd,omitempty"`
	// IfVersion, unless empty, must be the settingsVersion of the service ServiceID.
	IfVersion string `json:"ifVersion,omitempty"`
}

// SelectsSeveral reports whether the input has a list of services or a selector.
func (in *SetMaintenanceInput) SelectsSeveral() bool {
	return len(in.ServiceIDs) > 0 || in.Selector != nil
}

// Validate refuses invalid input.
func (in *SetMaintenanceInput) Validate() error {
	hasSettings := in.Reason != "" || in.Duration != nil
	setsEnd := in.End || in.Duration != nil
	targets := 0
	for _, isGiven := range []bool{in.ServiceID != "", len(in.ServiceIDs) > 0, in.Selector != nil, in.NodeID != ""} {
		if isGiven {
			targets++
		}
	}
	switch {
	case targets != 1:
		return InvalidField("serviceId", "name either a service or a node, or give either several services or a selector")
	case in.End && hasSettings:
		return InvalidField("end", "the end of a maintenance has no reason or duration; omit them")
	case in.End && in.StartsAt != nil:
		return InvalidField("startsAt", "a planned maintenance ends by its id: see muster maintenance list")
	case in.KeepEnd && setsEnd:
		return InvalidField("keepEnd", "it excludes duration and end; use only one")
	case in.IfVersion != "" && in.ServiceID == "":
		return InvalidField("ifVersion", "it is the version of one service; name that service in serviceId")
	case in.Duration == nil:
	case *in.Duration < time.Second, *in.Duration > MaxMaintenance:
		return InvalidField("duration", "%s is not between 1s and 8760h", *in.Duration)
	}
	return first(
		CheckText("reason", in.Reason, MaxReasonBytes),
		checkSelection("serviceIds", in.ServiceIDs, in.Selector),
		CheckAcknowledge(in.Acknowledge),
	)
}

// SetMaintenancePayload is the result of setMaintenance.
type SetMaintenancePayload struct {
	Services     []*Service     // whose maintenance was set or ended
	Skipped      []*Service     // the replicas on the node
	Maintenances []*Maintenance // that were created or changed
	Remaining    []*Maintenance // that keep services of the target out after an end, or will
	Warnings     []Warning
	Revision     int64
}

// EndMaintenanceInput ends a maintenance.
type EndMaintenanceInput struct {
	ID MaintenanceID `json:"id"`
	// ServiceIDs are the ids or names of the services for which it ends. nil means all that the caller may change.
	ServiceIDs []ServiceID `json:"serviceIds,omitzero"`
}

// Validate refuses invalid input.
func (in *EndMaintenanceInput) Validate() error {
	if in.ServiceIDs != nil && len(in.ServiceIDs) == 0 {
		return InvalidField("serviceIds", "it is empty; leave it out to end the maintenance for all of its services")
	}
	return first(CheckID("id", string(in.ID)), checkSelection("serviceIds", in.ServiceIDs, nil))
}

// EndMaintenancePayload is the result of endMaintenance.
type EndMaintenancePayload struct {
	Services  []*Service     // for which the maintenance has ended
	Remaining []*Maintenance // that keep some of those services out
	Revision  int64
}
