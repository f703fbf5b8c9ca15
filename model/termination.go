package model

// MaxNamedInstances limits the instances that one request can name. A selector may match more.
const MaxNamedInstances = 1000

// TerminateInstancesInput selects the instances to terminate in one commit. It has either IDs or Selector.
type TerminateInstancesInput struct {
	IDs []InstanceID `json:"ids,omitzero"` // or their names
	// Selector matches the instances that have all of these labels, except replicas and protected instances.
	Selector    Map      `json:"selector,omitzero"`
	Project     string   `json:"project,omitempty"` // of Selector and of bare names; see LaunchInstanceInput
	Acknowledge []string `json:"acknowledge,omitempty"`
}

// Validate refuses invalid input. An empty selector would match every instance, and is usually the result of an unset
// variable in a script.
func (in *TerminateInstancesInput) Validate() error {
	switch {
	case (len(in.IDs) == 0) == (in.Selector == nil):
		return InvalidField("ids", "give either the names of instances or a selector")
	case in.Selector != nil && len(in.Selector) == 0:
		return InvalidField("selector", "it is empty, and would match every instance; give at least one label")
	case len(in.IDs) > MaxNamedInstances:
		return InvalidField("ids", "there are %d, at most %d are allowed; use a selector", len(in.IDs), MaxNamedInstances)
	}
	for _, id := range in.IDs {
		if err := CheckID("ids", string(id)); err != nil {
			return err
		}
	}
	return first(CheckMap("selector", in.Selector), CheckAcknowledge(in.Acknowledge))
}

// TerminateInstancesPayload is the result of terminateInstances.
type TerminateInstancesPayload struct {
	Instances []*Instance
	Revision  int64
}

// InstancePlan says what the termination of several instances would do.
type InstancePlan struct {
	Instances []*Instance // that the request would terminate, as they are now
	Warnings  []Warning   // the risks of the request
}
