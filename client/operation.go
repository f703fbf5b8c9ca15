package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Operations returns the operations that are under way, oldest first. An empty project means the whole cluster.
func (c *Client) Operations(ctx context.Context, project string) ([]model.Operation, error) {
	answer, err := operations.ListOperations(ctx, c.repeating, &project)
	return answer.Operations, err
}

// CancelOperation cancels an operation, and returns it as it was. NOT_FOUND: it is not under way. CONFLICT: it cannot be
// cancelled now. It is not retried, because a later operation can have the same id.
func (c *Client) CancelOperation(ctx context.Context, id string, acknowledge ...string) (*model.Operation, error) {
	answer, err := operations.CancelOperation(ctx, c.once, id, acknowledge)
	if err != nil {
		return nil, err
	}
	return &orZero(answer.CancelOperation).Operation, nil
}
