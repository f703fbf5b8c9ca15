package client

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

const noNode = "there is no node %q: see the list of nodes"

// Response types for nodes.
type (
	Node           = operations.Node
	Drain          = operations.NodeDrain
	NodeEdge       = operations.NodeEdge
	NodeConnection = operations.NodeConnection
	PageInfo       = operations.PageInfo
)

// Node returns a node by its id or uid. It returns NOT_FOUND if there is none. A PRUNED node is returned until it is
// forgotten, or another node has its name.
func (c *Client) Node(ctx context.Context, id string) (*Node, error) {
	answer, err := operations.NodeByID(ctx, c.repeating, id)
	return found(answer.Node, err, noNode, id)
}

// Nodes returns a page of nodes, sorted by id. A nil filter matches all.
func (c *Client) Nodes(ctx context.Context, filter *model.NodeFilter, page model.PageInput) (*NodeConnection, error) {
	answer, err := operations.ListNodes(ctx, c.repeating, filter, page.First, page.After, page.OrderBy)
	return c.required(answer.Nodes, err)
}

// AllNodes iterates over the matching nodes. It ends after the first error.
func (c *Client) AllNodes(ctx context.Context, filter *model.NodeFilter) iter.Seq2[*Node, error] {
	return all(func(page model.PageInput) ([]*Node, PageInfo, error) {
		return unpackPage[Node](c.Nodes(ctx, filter, page))
	})
}

// CordonNode stops placing new instances on a node (id or uid). reason is recorded in the change log.
func (c *Client) CordonNode(ctx context.Context, id, reason string) (*Node, error) {
	answer, err := operations.CordonNode(ctx, c.repeating, id, reason)
	return c.required(orZero(answer.CordonNode).Node, err)
}

// DrainNode cordons a node and waits for its instances to end. At the deadline, the rest is stopped. UncordonNode
// cancels it.
func (c *Client) DrainNode(ctx context.Context, input model.DrainNodeInput) (*Node, error) {
	answer, err := operations.DrainNode(ctx, c.repeating, input)
	return c.required(orZero(answer.DrainNode).Node, err)
}

// LabelNode changes the labels of a node (id or uid).
func (c *Client) LabelNode(ctx context.Context, input model.LabelInput) (*Node, error) {
	answer, err := operations.LabelNode(ctx, c.repeating, input)
	return c.required(orZero(answer.LabelNode).Node, err)
}

// UncordonNode allows new instances on a node (id or uid) again.
func (c *Client) UncordonNode(ctx context.Context, id string) (*Node, error) {
	answer, err := operations.UncordonNode(ctx, c.repeating, id)
	return c.required(orZero(answer.UncordonNode).Node, err)
}

// RemoveNode removes a node (id or uid) from the cluster and returns its last state. If the node has volumes or
// running instances, acknowledge must name the risk [model.WarnNodeInUse].
func (c *Client) RemoveNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	return c.removeNode(ctx, id, acknowledge, false)
}

func (c *Client) removeNode(ctx context.Context, id string, acknowledge []string, moveReplicas bool) (*Node, error) {
	answer, err := operations.RemoveNode(ctx, c.once, id, acknowledge, moveReplicas)
	return c.required(orZero(answer.RemoveNode).Node, err)
}

// ForgetNode deletes a node that is lost or was removed (uid or id), with its keys and instances, and returns its last
// state, or nil if only keys were left. It returns NOT_FOUND if nothing is known of the node, and CONFLICT if it still
// sends heartbeats. Unless the node was pruned or removed, acknowledge is that of [Client.RemoveNode].
func (c *Client) ForgetNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	answer, err := operations.ForgetNode(ctx, c.once, id, acknowledge)
	forgotten, err := c.required(answer.ForgetNode, err)
	return orZero(forgotten).Node, err
}

// RetireNode is RemoveNode that first drains the replicas of a HEALTHY node. It then returns the node before it is
// removed. CONFLICT: a replica cannot move.
func (c *Client) RetireNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	return c.removeNode(ctx, id, acknowledge, true)
}

// PlanDrain returns what a drain would do with each instance that runs on a node (id or uid).
func (c *Client) PlanDrain(ctx context.Context, id string) ([]model.Move, error) {
	answer, err := operations.PlanDrain(ctx, c.repeating, id)
	return answer.PlanDrain, err
}

// PlanDataMoves returns the moves that would take all data off a node. One that is not possible now is FAILED.
func (c *Client) PlanDataMoves(ctx context.Context, id string) ([]model.ProjectMove, error) {
	answer, err := operations.PlanDataMoves(ctx, c.repeating, id)
	return answer.PlanDataMoves, err
}

// PlanNodeRecovery returns what RecoverNode would do.
func (c *Client) PlanNodeRecovery(ctx context.Context, input model.RecoverNodeInput) (*model.NodeRecovery, error) {
	answer, err := operations.PlanNodeRecovery(ctx, c.repeating, input)
	return answer.PlanNodeRecovery, err
}

// RecoverNode cordons a lost node, and starts its projects and persistent instances elsewhere, from their backups.
func (c *Client) RecoverNode(ctx context.Context, input model.RecoverNodeInput) (*model.NodeRecovery, error) {
	answer, err := operations.RecoverNode(ctx, c.once, input)
	return orZero(answer.RecoverNode).Recovery, err
}
