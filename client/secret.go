package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// AssignedSecret returns the value of a secret to an agent. NOT_FOUND: no instance on its node mounts it.
func (c *Client) AssignedSecret(ctx context.Context, uid model.NodeUID, incarnation int64, id string) ([]byte, error) {
	answer, err := once(ctx, c,
		func(ctx context.Context, api graphql.Client) (*operations.ReadAssignedSecretResponse, error) {
			return operations.ReadAssignedSecret(ctx, api, string(uid), incarnation, id)
		})
	if err != nil || answer.AssignedSecret == nil {
		return nil, err
	}
	return *answer.AssignedSecret, nil
}
