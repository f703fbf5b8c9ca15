package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Operations(ctx context.Context, project *string) ([]*model.Operation, error) {
	return r.registry.Operations.List(ctx, value(project))
}

func (r *mutationResolver) CancelOperation(
	ctx context.Context, input generated.CancelOperationInput,
) (*generated.CancelOperationPayload, error) {
	o, revision, err := r.registry.Operations.Cancel(ctx, input.ID, input.Acknowledge...)
	return &generated.CancelOperationPayload{Operation: o, Revision: revision}, err
}

func (r *subscriptionResolver) Operations(
	ctx context.Context, project *string,
) (<-chan *generated.OperationList, error) {
	return transport.Produce(ctx, func(ctx context.Context, yield func(*generated.OperationList) error) error {
		return r.registry.Operations.Watch(ctx, value(project), func(all []*model.Operation) error {
			return yield(&generated.OperationList{Operations: all})
		})
	}), nil
}

func (r *queryResolver) PlanMutation(ctx context.Context, name string, input map[string]any) ([]string, error) {
	return r.registry.Previews.Describe(ctx, name, input)
}
