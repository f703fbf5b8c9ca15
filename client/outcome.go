package client

import "github.com/muster-cloud/muster/model"

// Outcome describes the result of a launch, a deployment or a registration, apart from its object.
type Outcome struct {
	// Found reports that the request has returned an existing object, and has created none.
	Found bool
	// Differences lists the settings in which the object that IfMissing has found differs from the request. From is
	// the existing value, and To the requested one. The field "status" says that the object doesn't run.
	Differences []model.FieldChange
	// Warnings lists the effects that the caller may not expect.
	Warnings []model.Warning
}

// newOutcome returns the outcome in a payload. created is nil if the request has failed.
func newOutcome(created *bool, differences []model.FieldChange, warnings []model.Warning) Outcome {
	return Outcome{Found: created != nil && !*created, Differences: differences, Warnings: warnings}
}
