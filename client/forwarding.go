package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Forwarding returns what nodes forward for machines outside the cluster.
func (c *Client) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	answer, err := operations.GetForwarding(ctx, c.repeating)
	return required(c, answer.Forwarding, err)
}

// SetForwarding changes that setting. It returns CONFLICT if the agent of a node is too old for the mode.
func (c *Client) SetForwarding(ctx context.Context, input model.SetForwardingInput) (*model.Forwarding, error) {
	answer, err := operations.SetForwarding(ctx, c.repeating, input)
	return required(c, orZero(answer.SetForwarding).Forwarding, err)
}
