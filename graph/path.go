package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

func (r *nodeResolver) Paths(ctx context.Context, n *model.Node) ([]*model.NodePath, error) {
	return r.at(ctx).Insight.NodePaths(ctx, n), nil
}

func (r *mutationResolver) ReportPaths(
	ctx context.Context, input model.ReportPathsInput,
) (*generated.ReportPathsPayload, error) {
	accepted, err := r.registry.Network.ReportPaths(ctx, input)
	return &generated.ReportPathsPayload{Accepted: accepted}, err
}

func (r *subscriptionResolver) PathPlans(
	ctx context.Context, uid string, incarnation int64,
) (<-chan *model.DirectoryPart, error) {
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.DirectoryPart) error) error {
		return r.registry.Network.ServePlans(ctx, model.NodeUID(uid), incarnation, yield)
	}), nil
}
