package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/internal/composeapply"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Rehearsal(ctx context.Context, id string) (*model.Rehearsal, error) {
	return r.registry.Rehearsal(ctx, id), model.CheckID("id", id)
}

func (r *queryResolver) Rehearsals(ctx context.Context, project string) ([]*model.Rehearsal, error) {
	return r.registry.RehearsalsOf(ctx, project), model.CheckProjectName("project", project)
}

func (r *queryResolver) RehearsalLog(ctx context.Context, id string) (*string, error) {
	return r.registry.RehearsalLog(ctx, id), model.CheckID("id", id)
}

func (r *mutationResolver) RehearseProject(
	ctx context.Context, input model.RehearseProjectInput,
) (*generated.RehearseProjectPayload, error) {
	o, revision, err := r.registry.Rehearsals.Rehearse(ctx, input, nil, input)
	return &generated.RehearseProjectPayload{Rehearsal: o, Revision: revision}, err
}

func (r *mutationResolver) RehearseCompose(
	ctx context.Context, input model.RehearseComposeInput,
) (*generated.RehearseComposePayload, error) {
	o, revision, err := composeapply.Rehearse(ctx, r.registry, input)
	return &generated.RehearseComposePayload{Rehearsal: o, Revision: revision}, err
}

func (r *mutationResolver) CancelRehearsal(
	ctx context.Context, input generated.CancelRehearsalInput,
) (*generated.CancelRehearsalPayload, error) {
	o, revision, err := r.registry.Rehearsals.Cancel(ctx, input.ID)
	return &generated.CancelRehearsalPayload{Rehearsal: o, Revision: revision}, err
}
