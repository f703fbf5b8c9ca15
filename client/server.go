package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Servers returns the servers of the cluster, sorted by name.
func (c *Client) Servers(ctx context.Context) ([]*model.Server, error) {
	answer, err := operations.ListServers(ctx, c.repeating)
	return answer.Servers, err
}

// RemoveServer removes one of several servers. It returns CONFLICT if the others could not go on without it.
func (c *Client) RemoveServer(ctx context.Context, name string) error {
	_, err := operations.RemoveServer(ctx, c.once, name)
	return err
}
