package graph

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Node(ctx context.Context, id string) (*model.Node, error) {
	if err := model.CheckID("id", id); err != nil {
		return nil, err
	}
	return r.registry.Seen(ctx).ListedNode(id), nil
}

func (r *queryResolver) Nodes(
	ctx context.Context, filter *model.NodeFilter, first *int, after *string, orderBy *model.Order,
) (*model.NodeConnection, error) {
	return r.registry.Seen(ctx).Nodes(filter, orderedPage(first, after, orderBy))
}

func (r *queryResolver) Assignments(ctx context.Context, uid string, incarnation int64) (*model.Assignments, error) {
	return r.registry.NodeSync.Assignments(ctx, model.NodeUID(uid), incarnation)
}

func (r *queryResolver) AssignmentChanges(
	ctx context.Context, uid string, incarnation int64, since string,
) (*model.AssignmentChanges, error) {
	return r.registry.NodeSync.AssignmentChanges(ctx, model.NodeUID(uid), incarnation, since)
}

func (r *queryResolver) Peers(ctx context.Context, uid string, incarnation int64) (*model.Peers, error) {
	return r.registry.Network.Peers(ctx, model.NodeUID(uid), incarnation)
}

func (r *queryResolver) PeerChanges(ctx context.Context, uid string, incarnation int64, since string) (*model.PeerChanges, error) {
	return r.registry.Network.PeerChanges(ctx, model.NodeUID(uid), incarnation, since)
}

func (r *mutationResolver) RegisterNode(ctx context.Context, input model.RegisterNodeInput) (*generated.RegisterNodePayload, error) {
	out, err := r.registry.NodeSync.RegisterNode(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RegisterNodePayload{Node: out.Node, Server: r.registry.Insight.ServerInfo(), Remove: out.Remove, Revision: out.Revision}, nil
}

func (r *mutationResolver) Heartbeat(ctx context.Context, input model.HeartbeatInput) (*model.Beat, error) {
	return r.registry.Heartbeats.Heartbeat(ctx, input)
}

func (r *mutationResolver) CordonNode(ctx context.Context, input generated.CordonNodeInput) (*generated.CordonNodePayload, error) {
	n, revision, err := r.registry.Fleet.CordonNode(ctx, input.ID, value(input.Reason))
	return &generated.CordonNodePayload{Node: n, Revision: revision}, err
}

func (r *mutationResolver) UncordonNode(ctx context.Context, input generated.UncordonNodeInput) (*generated.UncordonNodePayload, error) {
	n, revision, err := r.registry.Fleet.UncordonNode(ctx, input.ID)
	return &generated.UncordonNodePayload{Node: n, Revision: revision}, err
}

func (r *mutationResolver) DrainNode(ctx context.Context, input model.DrainNodeInput) (*generated.DrainNodePayload, error) {
	n, revision, err := r.registry.Fleet.DrainNode(ctx, input)
	return &generated.DrainNodePayload{Node: n, Revision: revision}, err
}

func (r *mutationResolver) LabelNode(ctx context.Context, input model.LabelInput) (*generated.LabelNodePayload, error) {
	n, revision, err := r.registry.Fleet.LabelNode(ctx, input)
	return &generated.LabelNodePayload{Node: n, Revision: revision}, err
}

func (r *mutationResolver) RemoveNode(ctx context.Context, input generated.RemoveNodeInput) (*generated.RemoveNodePayload, error) {
	remove := r.registry.Fleet.RemoveNode
	if value(input.MoveReplicas) {
		remove = r.registry.Apps.RetireNode
	}
	n, revision, err := remove(ctx, input.ID, input.Acknowledge...)
	return &generated.RemoveNodePayload{Node: n, Revision: revision}, err
}

func (r *mutationResolver) ForgetNode(ctx context.Context, input generated.ForgetNodeInput) (*generated.ForgetNodePayload, error) {
	n, revision, err := r.registry.Fleet.ForgetNode(ctx, input.ID, input.Acknowledge...)
	return &generated.ForgetNodePayload{Node: n, Revision: revision}, err
}

func (r *nodeResolver) LastSeen(ctx context.Context, n *model.Node) (*time.Time, error) {
	if at := r.at(ctx).Heartbeats.LastSeen(n); !at.IsZero() || !r.at(ctx).Insight.IsPast() {
		return &at, nil
	}
	return nil, nil
}

func (r *nodeResolver) DesiredRevision(ctx context.Context, n *model.Node) (int64, error) {
	return r.at(ctx).Fleet.DesiredRevision(n), nil
}

func (r *nodeResolver) Allocated(ctx context.Context, n *model.Node) (*model.Capacity, error) {
	return r.at(ctx).Fleet.Allocated(n), nil
}

func (r *nodeResolver) Free(ctx context.Context, n *model.Node) (*model.Capacity, error) {
	return r.at(ctx).Fleet.Free(n), nil
}

func (r *nodeResolver) Usage(ctx context.Context, n *model.Node) (*model.Usage, error) {
	return r.at(ctx).Heartbeats.NodeUsage(n), nil
}

func (r *nodeResolver) Instances(
	ctx context.Context, n *model.Node, first *int, after *string, orderBy *model.Order,
) (*model.InstanceConnection, error) {
	uid := string(n.UID)
	return r.seen(ctx).Instances(&model.InstanceFilter{NodeID: &uid},
		orderedPage(first, after, orderBy))
}

func (r *nodeResolver) Changes(ctx context.Context, n *model.Node, first *int) ([]*model.Change, error) {
	return r.lastChanges(ctx, string(n.UID), first)
}

// value returns *p, or the zero value if p is nil.
func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func (r *queryResolver) PlanDrain(ctx context.Context, id string) ([]*model.Move, error) {
	return r.registry.Apps.PlanDrain(ctx, id)
}

func (r *queryResolver) PlanDataMoves(ctx context.Context, id string) ([]*model.ProjectMove, error) {
	return r.registry.Moves.PlanDrain(ctx, id)
}

func (r *queryResolver) PlanNodeRecovery(ctx context.Context, input model.RecoverNodeInput) (*model.NodeRecovery, error) {
	return r.registry.Restores.PlanNodeRecovery(ctx, input)
}

func (r *mutationResolver) RecoverNode(
	ctx context.Context, input model.RecoverNodeInput,
) (*generated.RecoverNodePayload, error) {
	recovery, revision, err := r.registry.Restores.RecoverNode(ctx, input)
	return &generated.RecoverNodePayload{Recovery: recovery, Revision: revision}, err
}
