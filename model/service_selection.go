package model

import (
	"maps"
	"reflect"
)

// MaxNamedServices limits the services that one request can name. A selector may match more.
const MaxNamedServices = 1000

// ChangesOnlyLabels reports whether an update has labels to replace, set or remove, and no other setting.
func (in *UpdateServiceInput) ChangesOnlyLabels() bool {
	labels := UpdateServiceInput{ID: in.ID, Labels: in.Labels, SetLabels: in.SetLabels, RemoveLabels: in.RemoveLabels}
	labels.IfVersion = in.IfVersion
	hasLabels := in.Labels != nil || in.SetLabels != nil || in.RemoveLabels != nil
	return hasLabels && reflect.DeepEqual(*in, labels)
}

// LabelsAfter returns the labels that a service has after the update. The result is never nil. INVALID: it breaks the
// limits of a Map, or a label is both set and removed.
func (in *UpdateServiceInput) LabelsAfter(stored Map) (Map, error) {
	labels := Map{}
	if in.Labels == nil {
		maps.Copy(labels, stored)
	}
	maps.Copy(labels, in.Labels)
	maps.Copy(labels, in.SetLabels)
	for _, name := range in.RemoveLabels {
		delete(labels, name)
	}
	return labels, first(checkLabelEdits(in.SetLabels, in.RemoveLabels), CheckMap("labels", labels))
}

// RemoveServicesInput selects the services to remove in one commit. It has either IDs or Selector.
type RemoveServicesInput struct {
	IDs []ServiceID `json:"ids,omitzero"` // or their names
	// Selector matches the services that have all of these labels, and that the caller may change.
	Selector    Map      `json:"selector,omitzero"`
	Project     string   `json:"project,omitempty"` // of Selector and of bare names; see LaunchInstanceInput
	Acknowledge []string `json:"acknowledge,omitempty"`
}

// Validate refuses invalid input.
func (in *RemoveServicesInput) Validate() error {
	if (len(in.IDs) == 0) == (in.Selector == nil) {
		return InvalidField("ids", "give either the names of services or a selector")
	}
	return first(checkSelection("ids", in.IDs, in.Selector), CheckAcknowledge(in.Acknowledge))
}

// checkSelection checks the names and the selector of a request, each of which may be nil. An empty selector would
// match every service, and is usually the result of an unset variable in a script.
func checkSelection(field string, ids []ServiceID, selector Map) error {
	switch {
	case selector != nil && len(selector) == 0:
		return InvalidField("selector", "it is empty, and would match every service; give at least one label")
	case len(ids) > MaxNamedServices:
		return InvalidField(field, "there are %d, at most %d are allowed; use a selector", len(ids), MaxNamedServices)
	}
	for _, id := range ids {
		if err := CheckID(field, string(id)); err != nil {
			return err
		}
	}
	return CheckMap("selector", selector)
}

// RemoveServicesPayload is the result of removeServices.
type RemoveServicesPayload struct {
	Services []*Service
	Revision int64
}

// ServicePlan says what a maintenance or a removal would do.
type ServicePlan struct {
	Services []*Service // that the request would change, as they are now
	Warnings []Warning  // the risks of the request
}
