package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// Why explains the state of an object or of the cluster.
type Why = operations.Why

// Explanation is the part of Why that each problem of the cluster has too.
type Explanation = operations.Explanation

// Why explains a node, an instance, a service or an app, with its latest changes. With an empty id it explains the
// cluster. It returns NOT_FOUND if there is no such object.
func (c *Client) Why(ctx context.Context, id string, changes int) (*Why, error) {
	answer, err := operations.Explain(ctx, c.repeating, optional(id), changes)
	return found(answer.Why, err, "there is no node, instance, service or app %q", id)
}

// PendingBecause returns the reasons why nodes cannot run a waiting instance, for up to 100 nodes. It is nil if the
// instance does not wait. It returns NOT_FOUND if there is no such instance.
func (c *Client) PendingBecause(ctx context.Context, id model.InstanceID) ([]model.Refusal, error) {
	answer, err := operations.ListRefusals(ctx, c.repeating, string(id), model.MaxPage)
	instance, err := found(answer.Instance, err, noInstance, id)
	return orZero(instance).PendingBecause, err
}

// NewestChanges returns the latest changes of an instance, a service or a node, newest first. It is empty if the object
// no longer exists; use Changes in that case.
func (c *Client) NewestChanges(ctx context.Context, id string, first int) ([]Change, error) {
	api := c.repeating
	api.keepsPartial = true
	answer, err := operations.ListNewestChanges(ctx, api, id, first)
	switch {
	case answer.Node != nil && !naming.IsInstanceID(id) && !naming.IsServiceID(id):
		// The id of a node wins over instances and services of that name, even if these are ambiguous.
		return answer.Node.Changes, nil
	case err != nil:
		return nil, err
	case answer.Instance != nil && (answer.Service == nil || naming.IsInstanceID(id)):
		return answer.Instance.Changes, nil
	case answer.Service != nil:
		return answer.Service.Changes, nil
	case answer.Node != nil:
		return answer.Node.Changes, nil
	}
	return nil, nil
}
