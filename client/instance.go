package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

const noInstance = "there is no instance %q: see the list of instances"

// Response types for instances.
type (
	Instance           = operations.Instance
	NodeRef            = operations.NodeRef
	InstanceEdge       = operations.InstanceEdge
	InstanceConnection = operations.InstanceConnection
	InstanceTypeInfo   = operations.InstanceTypeInfo
	InstancePlan       = operations.InstancePlan
)

// Instance returns an instance by id or name. NOT_FOUND: there is none; CONFLICT: several have the name.
func (c *Client) Instance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.InstanceByID(ctx, c.repeating, string(id))
	return found(answer.Instance, err, noInstance, id)
}

// LatestInstance is Instance, but takes the newest terminated instance if no living one has the name.
func (c *Client) LatestInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	living, err := c.Instance(ctx, id)
	if code := model.CodeOf(err); code != model.NotFound && code != model.Conflict {
		return living, err
	}
	// A second request, so that the first works with a server of the last release.
	if answer, _ := operations.LatestInstance(ctx, c.repeating, string(id)); answer.Instance != nil {
		return answer.Instance, nil
	}
	return nil, err
}

// Instances returns a page of instances, sorted by number. A nil filter matches all.
func (c *Client) Instances(ctx context.Context, filter *model.InstanceFilter, page model.PageInput) (*InstanceConnection, error) {
	answer, err := operations.ListInstances(ctx, c.repeating, filter, page.First, page.After, page.OrderBy)
	return c.required(answer.Instances, err)
}

// AllInstances iterates over the matching instances. It ends after the first error.
func (c *Client) AllInstances(ctx context.Context, filter *model.InstanceFilter) iter.Seq2[*Instance, error] {
	return all(func(page model.PageInput) ([]*Instance, PageInfo, error) {
		return unpackPage[Instance](c.Instances(ctx, filter, pageFor(orZero(filter).Name, page)))
	})
}

// InstanceTypes returns the available instance types, smallest first.
func (c *Client) InstanceTypes(ctx context.Context) ([]InstanceTypeInfo, error) {
	answer, err := operations.ListInstanceTypes(ctx, c.repeating)
	return answer.InstanceTypes, err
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
	instance, outcome, err := c.LaunchInstanceWithOutcome(ctx, input)
	return instance, outcome.Warnings, err
}

// LaunchInstanceWithOutcome does the same as LaunchInstance, and also returns what IfMissing has found.
func (c *Client) LaunchInstanceWithOutcome(
	ctx context.Context, input model.LaunchInstanceInput,
) (*Instance, Outcome, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.LaunchInstance(ctx, c.repeating, input)
	launched := orZero(answer.LaunchInstance)
	instance, err := c.required(launched.Instance, err)
	return instance, newOutcome(launched.Created, launched.Differences, launched.Warnings), err
}

// StartInstance starts an instance that is STOPPED or FAILED.
func (c *Client) StartInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.StartInstance(ctx, c.once, string(id))
	return c.required(orZero(answer.StartInstance).Instance, err)
}

// StopInstance stops an instance. It keeps its id and its disk.
func (c *Client) StopInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.StopInstance(ctx, c.byID(id), string(id))
	return c.required(orZero(answer.StopInstance).Instance, err)
}

// RestartInstance restarts an instance with a new generation.
func (c *Client) RestartInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.RestartInstance(ctx, c.once, string(id))
	return c.required(orZero(answer.RestartInstance).Instance, err)
}

// TerminateInstance terminates an instance and deletes its disk.
func (c *Client) TerminateInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.TerminateInstance(ctx, c.byID(id), string(id))
	return c.required(orZero(answer.TerminateInstance).Instance, err)
}

// TerminateInstances terminates several instances in one commit, by their names or by a selector. CONFLICT: the
// termination has a risk that the input doesn't acknowledge; see model.RisksOf.
func (c *Client) TerminateInstances(ctx context.Context, input model.TerminateInstancesInput) ([]Instance, error) {
	answer, err := operations.TerminateInstances(ctx, c.once, input)
	return orZero(answer.TerminateInstances).Instances, err
}

// PlanInstanceTermination returns the instances that TerminateInstances would terminate, and its risks.
func (c *Client) PlanInstanceTermination(
	ctx context.Context, input model.TerminateInstancesInput,
) (*InstancePlan, error) {
	answer, err := operations.PlanInstanceTermination(ctx, c.repeating, input)
	return c.required(answer.PlanInstanceTermination, err)
}

// AdoptInstance manages an UNKNOWN instance in its current state.
func (c *Client) AdoptInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.AdoptInstance(ctx, c.once, string(id))
	return c.required(orZero(answer.AdoptInstance).Instance, err)
}

// LabelInstance changes labels of an instance.
func (c *Client) LabelInstance(ctx context.Context, input model.LabelInput) (*Instance, error) {
	answer, err := operations.LabelInstance(ctx, c.byID(input.ID), input)
	return c.required(orZero(answer.LabelInstance).Instance, err)
}

// UpdateInstance changes settings of an instance. A new size applies at its next start. NO_CAPACITY: that size does not
// fit on its node; CONFLICT: the instance belongs to an app or a job.
func (c *Client) UpdateInstance(ctx context.Context, input model.UpdateInstanceInput) (*Instance, error) {
	answer, err := operations.UpdateInstance(ctx, c.byID(input.ID), input)
	return c.required(orZero(answer.UpdateInstance).Instance, err)
}

// RescueInstance restarts an instance once without its init, command and services, so that its disk can be repaired.
func (c *Client) RescueInstance(ctx context.Context, id model.InstanceID) (*Instance, error) {
	answer, err := operations.RescueInstance(ctx, c.once, string(id))
	return c.required(orZero(answer.RestartInstance).Instance, err)
}
