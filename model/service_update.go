package model

import "time"

// UpdateServiceInput changes a registered service. A nil field stays as it is, and an empty list removes all elements.
// The fields mean the same as in RegisterServiceInput.
type UpdateServiceInput struct {
	ID                 ServiceID          `json:"id"` // or its name
	Port               *int               `json:"port,omitzero"`
	Publish            *Published         `json:"publish,omitzero"`
	Ports              []PortMapping      `json:"ports,omitzero"` // instead of Publish
	Checks             []Check            `json:"checks,omitzero"`
	RegisterWhenStable []RegistrationSpec `json:"registerWhenStable,omitzero"`
	StableFor          *time.Duration     `json:"stableFor,omitzero"`
	RequireReachable   *bool              `json:"requireReachable,omitzero"`
	Address            *string            `json:"address,omitzero"` // empty: that of its node
	NodeID             *string            `json:"nodeId,omitzero"`  // empty: none
	RemoveAfter        *time.Duration     `json:"removeAfter,omitzero"`
	// ResetEntries returns to the entries of a registration without RegisterWhenStable.
	ResetEntries bool `json:"resetEntries,omitzero"`
}
