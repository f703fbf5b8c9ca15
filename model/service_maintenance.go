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
}

// SetMaintenanceInput begins, changes or ends the maintenance of either a service or the services of a node.
type SetMaintenanceInput struct {
	ServiceID ServiceID      `json:"serviceId,omitempty"` // or its name
	NodeID    string         `json:"nodeId,omitempty"`
	Reason    string         `json:"reason,omitempty"`
	Duration  *time.Duration `json:"duration,omitempty"` // nil: until it is ended
	End       bool           `json:"end,omitempty"`
}

// Validate refuses invalid input.
func (in *SetMaintenanceInput) Validate() error {
	hasSettings := in.Reason != "" || in.Duration != nil
	switch {
	case (in.ServiceID == "") == (in.NodeID == ""):
		return InvalidField("serviceId", "name either a service or a node")
	case in.End && hasSettings:
		return InvalidField("end", "the end of a maintenance has no reason or duration; omit them")
	case in.Duration == nil:
	case *in.Duration < time.Second, *in.Duration > MaxMaintenance:
		return InvalidField("duration", "%s is not between 1s and 8760h", *in.Duration)
	}
	return CheckText("reason", in.Reason, MaxReasonBytes)
}

// SetMaintenancePayload is the result of setMaintenance.
type SetMaintenancePayload struct {
	Services []*Service // whose maintenance was set or ended
	Skipped  []*Service // the replicas on the node
	Revision int64
}
