package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Forwarding returns what nodes forward for machines outside the cluster.
func (c *Client) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*model.Forwarding, error) {
		answer, err := operations.GetForwarding(ctx, api)
		return orZero(answer).Forwarding, err
	})
}

// SetForwarding changes that setting. It returns CONFLICT if the agent of a node is too old for the mode.
func (c *Client) SetForwarding(ctx context.Context, input model.SetForwardingInput) (*model.Forwarding, error) {
	pick := func(r *operations.SetForwardingResponse) *model.Forwarding { return orZero(r.SetForwarding).Forwarding }
	return repeat(ctx, c, newCall(operations.SetForwarding, input, pick))
}
