package client

import (
	"context"
	"iter"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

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
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Node, error) {
		answer, err := operations.NodeByID(ctx, api, id)
		if err != nil {
			return nil, err
		}
		if answer.Node == nil {
			return nil, missing("there is no node %q: see the list of nodes", id)
		}
		return answer.Node, nil
	})
}

// Nodes returns a page of nodes, sorted by id. A nil filter matches all.
func (c *Client) Nodes(ctx context.Context, filter *model.NodeFilter, page model.PageInput) (*NodeConnection, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*NodeConnection, error) {
		answer, err := operations.ListNodes(ctx, api, filter, page.First, page.After, page.OrderBy)
		if err != nil {
			return nil, err
		}
		return answer.Nodes, nil
	})
}

// AllNodes iterates over the matching nodes. It ends after the first error.
func (c *Client) AllNodes(ctx context.Context, filter *model.NodeFilter) iter.Seq2[*Node, error] {
	return all(func(page model.PageInput) ([]*Node, PageInfo, error) {
		return unpackPage[Node](c.Nodes(ctx, filter, page))
	})
}

// CordonNode stops placing new instances on a node (id or uid). reason is recorded in the change log.
func (c *Client) CordonNode(ctx context.Context, id, reason string) (*Node, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Node, error) {
		answer, err := operations.CordonNode(ctx, api, id, reason)
		if err != nil || answer.CordonNode == nil {
			return nil, err
		}
		return answer.CordonNode.Node, nil
	})
}

// DrainNode cordons a node and waits for its instances to end. At the deadline, the rest is stopped. UncordonNode
// cancels it.
func (c *Client) DrainNode(ctx context.Context, input model.DrainNodeInput) (*Node, error) {
	pick := func(r *operations.DrainNodeResponse) *Node { return orZero(r.DrainNode).Node }
	return once(ctx, c, newCall(operations.DrainNode, input, pick))
}

// LabelNode changes the labels of a node (id or uid).
func (c *Client) LabelNode(ctx context.Context, input model.LabelInput) (*Node, error) {
	pick := func(r *operations.LabelNodeResponse) *Node { return orZero(r.LabelNode).Node }
	return once(ctx, c, newCall(operations.LabelNode, input, pick))
}

// UncordonNode allows new instances on a node (id or uid) again.
func (c *Client) UncordonNode(ctx context.Context, id string) (*Node, error) {
	pick := func(r *operations.UncordonNodeResponse) *Node { return orZero(r.UncordonNode).Node }
	return once(ctx, c, newCall(operations.UncordonNode, id, pick))
}

// RemoveNode removes a node (id or uid) from the cluster and returns its last state. If the node has volumes or
// running instances, acknowledge must name the risk [model.WarnNodeInUse].
func (c *Client) RemoveNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	return c.removeNode(ctx, id, acknowledge, false)
}

func (c *Client) removeNode(ctx context.Context, id string, acknowledge []string, moveReplicas bool) (*Node, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Node, error) {
		answer, err := operations.RemoveNode(ctx, api, id, acknowledge, moveReplicas)
		return orZero(orZero(answer).RemoveNode).Node, err
	})
}

// ForgetNode deletes a node that is lost or was removed (uid or id), with its keys and instances, and returns its last
// state, or nil if only keys were left. It returns NOT_FOUND if nothing is known of the node, and CONFLICT if it still
// sends heartbeats. Unless the node was pruned or removed, acknowledge is that of [Client.RemoveNode].
func (c *Client) ForgetNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	type forgotten = operations.ForgetNodeForgetNodeForgetNodePayload
	answer, err := once(ctx, c, func(ctx context.Context, api graphql.Client) (*forgotten, error) {
		answer, err := operations.ForgetNode(ctx, api, id, acknowledge)
		if err != nil {
			return nil, err
		}
		return answer.ForgetNode, nil
	})
	if err != nil {
		return nil, err
	}
	return answer.Node, nil
}

// RetireNode is RemoveNode that first drains the replicas of a HEALTHY node. It then returns the node before it is
// removed. CONFLICT: a replica cannot move.
func (c *Client) RetireNode(ctx context.Context, id string, acknowledge ...string) (*Node, error) {
	return c.removeNode(ctx, id, acknowledge, true)
}

// PlanDrain returns what a drain would do with each instance that runs on a node (id or uid).
func (c *Client) PlanDrain(ctx context.Context, id string) ([]model.Move, error) {
	return unwrap(ctx, c, repeat, with(operations.PlanDrain, id),
		func(a *operations.PlanDrainResponse) []model.Move { return a.PlanDrain })
}

// PlanDataMoves returns the moves that would take all data off a node. One that is not possible now is FAILED.
func (c *Client) PlanDataMoves(ctx context.Context, id string) ([]model.ProjectMove, error) {
	return unwrap(ctx, c, repeat, with(operations.PlanDataMoves, id),
		func(a *operations.PlanDataMovesResponse) []model.ProjectMove { return a.PlanDataMoves })
}

// PlanNodeRecovery returns what RecoverNode would do.
func (c *Client) PlanNodeRecovery(ctx context.Context, input model.RecoverNodeInput) (*model.NodeRecovery, error) {
	return unwrap(ctx, c, repeat, with(operations.PlanNodeRecovery, input),
		func(a *operations.PlanNodeRecoveryResponse) *model.NodeRecovery { return a.PlanNodeRecovery })
}

// RecoverNode cordons a lost node, and starts its projects and persistent instances elsewhere, from their backups.
func (c *Client) RecoverNode(ctx context.Context, input model.RecoverNodeInput) (*model.NodeRecovery, error) {
	return unwrap(ctx, c, once, with(operations.RecoverNode, input),
		func(a *operations.RecoverNodeResponse) *model.NodeRecovery { return orZero(a.RecoverNode).Recovery })
}
