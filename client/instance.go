package client

import (
	"context"
	"crypto/rand"
	"iter"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for instances.
type (
	Instance           = operations.Instance
	NodeRef            = operations.NodeRef
	InstanceEdge       = operations.InstanceEdge
	InstanceConnection = operations.InstanceConnection
	InstanceTypeInfo   = operations.InstanceTypeInfo
)

// Instance returns an instance by id or name. NOT_FOUND: there is none; CONFLICT: several have the name.
func (c *Client) Instance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Instance, error) {
		answer, err := operations.InstanceByID(ctx, api, string(id))
		if err != nil {
			return nil, err
		}
		if answer.Instance == nil {
			return nil, missing("there is no instance %q: see the list of instances", id)
		}
		return answer.Instance, nil
	})
}

// Instances returns a page of instances, sorted by number. A nil filter matches all.
func (c *Client) Instances(ctx context.Context, filter *model.InstanceFilter, page model.PageInput) (*InstanceConnection, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*InstanceConnection, error) {
		answer, err := operations.ListInstances(ctx, api, filter, page.First, page.After, page.OrderBy)
		if err != nil {
			return nil, err
		}
		return answer.Instances, nil
	})
}

// AllInstances iterates over the matching instances. It ends after the first error.
func (c *Client) AllInstances(ctx context.Context, filter *model.InstanceFilter) iter.Seq2[*Instance, error] {
	return all(func(page model.PageInput) ([]*Instance, PageInfo, error) {
		return unpackPage[Instance](c.Instances(ctx, filter, pageFor(orZero(filter).Name, page)))
	})
}

// InstanceTypes returns the available instance types, smallest first.
func (c *Client) InstanceTypes(ctx context.Context) ([]InstanceTypeInfo, error) {
	answer, err := repeat(ctx, c, operations.ListInstanceTypes)
	if err != nil {
		return nil, err
	}
	return answer.InstanceTypes, nil
}

// LaunchInstance creates an instance and returns while it is being provisioned. If input has no RequestID, the client
// sets one, so that the call can be retried safely while the server is UNAVAILABLE.
func (c *Client) LaunchInstance(ctx context.Context, input model.LaunchInstanceInput) (*Instance, error) {
	instance, _, err := c.LaunchInstanceWithWarnings(ctx, input)
	return instance, err
}

// LaunchInstanceWithWarnings does the same as LaunchInstance, and also returns the warnings of the launch, such as that
// another instance has the same name.
func (c *Client) LaunchInstanceWithWarnings(
	ctx context.Context, input model.LaunchInstanceInput,
) (instance *Instance, warnings []model.Warning, err error) {
	if input.RequestID == "" {
		input.RequestID = rand.Text()
	}
	pick := func(r *operations.LaunchInstanceResponse) *Instance {
		warnings = orZero(r.LaunchInstance).Warnings
		return orZero(r.LaunchInstance).Instance
	}
	instance, err = repeat(ctx, c, newCall(operations.LaunchInstance, input, pick))
	return instance, warnings, err
}

// StartInstance starts an instance that is STOPPED or FAILED.
func (c *Client) StartInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.StartInstanceResponse) *Instance { return orZero(r.StartInstance).Instance }
	return once(ctx, c, newCall(operations.StartInstance, string(id), pick))
}

// StopInstance stops an instance. It keeps its id and its disk.
func (c *Client) StopInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.StopInstanceResponse) *Instance { return orZero(r.StopInstance).Instance }
	return once(ctx, c, newCall(operations.StopInstance, string(id), pick))
}

// RestartInstance restarts an instance with a new generation.
func (c *Client) RestartInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.RestartInstanceResponse) *Instance { return orZero(r.RestartInstance).Instance }
	return once(ctx, c, newCall(operations.RestartInstance, string(id), pick))
}

// TerminateInstance terminates an instance and deletes its disk.
func (c *Client) TerminateInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.TerminateInstanceResponse) *Instance { return orZero(r.TerminateInstance).Instance }
	return once(ctx, c, newCall(operations.TerminateInstance, string(id), pick))
}

// AdoptInstance manages an UNKNOWN instance in its current state.
func (c *Client) AdoptInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.AdoptInstanceResponse) *Instance { return orZero(r.AdoptInstance).Instance }
	return once(ctx, c, newCall(operations.AdoptInstance, string(id), pick))
}

// LabelInstance changes labels of an instance.
func (c *Client) LabelInstance(ctx context.Context, input model.LabelInput) (*Instance, error) {
	pick := func(r *operations.LabelInstanceResponse) *Instance { return orZero(r.LabelInstance).Instance }
	return once(ctx, c, newCall(operations.LabelInstance, input, pick))
}

// UpdateInstance changes settings of an instance. A new size applies at its next start. NO_CAPACITY: that size does not
// fit on its node; CONFLICT: the instance belongs to an app or a job.
func (c *Client) UpdateInstance(ctx context.Context, input model.UpdateInstanceInput) (*Instance, error) {
	pick := func(r *operations.UpdateInstanceResponse) *Instance { return orZero(r.UpdateInstance).Instance }
	return once(ctx, c, newCall(operations.UpdateInstance, input, pick))
}

// RescueInstance restarts an instance once without its init, command and services, so that its disk can be repaired.
func (c *Client) RescueInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	pick := func(r *operations.RescueInstanceResponse) *Instance { return orZero(r.RestartInstance).Instance }
	return once(ctx, c, newCall(operations.RescueInstance, string(id), pick))
}
