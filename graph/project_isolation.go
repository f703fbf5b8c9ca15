package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
)

func (r *mutationResolver) IsolateProject(
	ctx context.Context, input generated.IsolateProjectInput,
) (*generated.IsolateProjectPayload, error) {
	p, revision, err := r.registry.Projects.Isolate(ctx, input.Name, *input.Isolated)
	return &generated.IsolateProjectPayload{Project: p, Revision: revision}, err
}
