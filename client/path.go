package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// NodePaths returns the paths from a node (id or uid) to the others.
func (c *Client) NodePaths(ctx context.Context, id string) ([]model.NodePath, error) {
	answer, err := operations.NodePaths(ctx, c.repeating, id)
	node, err := found(answer.Node, err, noNode, id)
	return orZero(node).Paths, err
}

// ReportPaths sends the results of a node's probes, for its agent.
func (c *Client) ReportPaths(ctx context.Context, input model.ReportPathsInput) error {
	_, err := operations.ReportPaths(ctx, c.routine, input)
	return err
}

// FollowPathPlans passes each encoded plan of a node's paths to each, for its agent. It returns the first error of
// each, and UNAVAILABLE if the connection fails.
func (c *Client) FollowPathPlans(
	ctx context.Context, uid model.NodeUID, incarnation int64, each func([]byte) error,
) error {
	variables := map[string]any{"uid": uid, "incarnation": incarnation}
	return c.followUpdates(ctx, operation{"PathPlans", operations.PathPlans_Operation, variables, ""}, each)
}
