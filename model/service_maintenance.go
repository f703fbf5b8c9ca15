package model

import (
	"time"
)

// MaxMaintenance is the longest duration of a maintenance that ends by itself.
const MaxMaintenance = 365 * 24 * time.Hour

// Maintenance is a time in which a service is out of the discovery feed and raises no alert.
type Maintenance struct {
	Reason string     `json:"reason"`
	Since  time.Time  `json:"since"`
	Until  *time.Time `json:"until"`  // nil: it does not end by itself
	OfNode bool       `json:"ofNode"` // it was set for all services of a node
	// ByRegistrar reports that the REGISTRAR key of the service has set it, and not an operator.
	ByRegistrar bool `json:"byRegistrar,omitempty"`
	// Selector identifies the selector that has set it. It is empty if no selector has.
	Selector string `json:"selector,omitempty"`
}

// SetMaintenanceInput begins, changes or ends the maintenance of services. It has exactly one of ServiceID,
// ServiceIDs, Selector and NodeID.
type SetMaintenanceInput struct {
	ServiceID ServiceID      `json:"serviceId,omitempty"` // or its name
	NodeID    string         `json:"nodeId,omitempty"`
	Reason    string         `json:"reason,omitempty"`
	Duration  *time.Duration `json:"duration,omitempty"` // nil: until it is ended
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
	Services []*Service // whose maintenance was set or ended
	Skipped  []*Service // the replicas on the node
	Revision int64
}
