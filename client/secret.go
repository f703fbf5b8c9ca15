package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// AssignedSecret returns the value of a secret to an agent. NOT_FOUND: no instance on its node mounts it.
func (c *Client) AssignedSecret(ctx context.Context, uid model.NodeUID, incarnation int64, id string) ([]byte, error) {
	answer, err := operations.ReadAssignedSecret(ctx, c.once, string(uid), incarnation, id)
	return *orZero(answer.AssignedSecret), err
}
