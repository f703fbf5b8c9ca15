package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for the cluster and the server.
type (
	ClusterHealth    = operations.ClusterHealth
	StatusCount      = operations.StatusCount
	Condition        = operations.Condition
	Brake            = operations.Brake
	ServerInfo       = operations.ServerInfo
	Change           = operations.Change
	ChangeEdge       = operations.ChangeEdge
	ChangeConnection = operations.ChangeConnection
)

// ClusterHealth returns the number of nodes and instances in each status, active conditions, and the brake.
func (c *Client) ClusterHealth(ctx context.Context) (*ClusterHealth, error) {
	answer, err := operations.ReadClusterHealth(ctx, c.repeating)
	return c.required(answer.ClusterHealth, err)
}

// ReleaseBrake releases the brake, so that silent nodes are pruned. reason is recorded in the change log. It returns
// CONFLICT if the brake does not hold.
func (c *Client) ReleaseBrake(ctx context.Context, reason string) (*Brake, error) {
	answer, err := operations.ReleaseBrake(ctx, c.once, reason)
	return c.required(orZero(answer.ReleaseBrake).Brake, err)
}

// ServerInfo returns the server's version and current cursor.
func (c *Client) ServerInfo(ctx context.Context) (*ServerInfo, error) {
	answer, err := operations.ReadServerInfo(ctx, c.repeating)
	return c.required(answer.ServerInfo, err)
}

// ChangesInput selects changes of the log. The zero value selects the oldest page.
type ChangesInput struct {
	Since    string // a cursor; default the oldest retained change
	ObjectID string // an instance's id, or a node's id or uid; default every object
	First    int    // page size, 1 to 100; default 20, set by the server
}

// Changes returns a page of the change log, oldest first. It returns COMPACTED if Since is older than the log or
// belongs to another history.
func (c *Client) Changes(ctx context.Context, in ChangesInput) (*ChangeConnection, error) {
	answer, err := operations.ListChanges(ctx, c.repeating,
		optional(in.Since), optional(in.ObjectID), optional(in.First))
	return c.required(answer.Changes, err)
}

// optional returns nil for the zero value.
func optional[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// Servers returns the servers of the cluster, sorted by name.
func (c *Client) Servers(ctx context.Context) ([]*model.Server, error) {
	answer, err := operations.ListServers(ctx, c.repeating)
	return answer.Servers, err
}

// RemoveServer removes one of several servers. It returns CONFLICT if the others could not go on without it.
func (c *Client) RemoveServer(ctx context.Context, name string) error {
	_, err := operations.RemoveServer(ctx, c.removing, name)
	return err
}

// Forwarding returns what nodes forward for machines outside the cluster.
func (c *Client) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	answer, err := operations.GetForwarding(ctx, c.repeating)
	return c.required(answer.Forwarding, err)
}

// SetForwarding changes that setting. It returns CONFLICT if the agent of a node is too old for the mode.
func (c *Client) SetForwarding(ctx context.Context, input model.SetForwardingInput) (*model.Forwarding, error) {
	answer, err := operations.SetForwarding(ctx, c.repeating, input)
	return c.required(orZero(answer.SetForwarding).Forwarding, err)
}
