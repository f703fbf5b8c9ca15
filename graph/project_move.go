package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

type projectMoveChangeResolver struct{ *Resolver }

// ProjectMoveChange returns the resolver of a change's move.
func (r *Resolver) ProjectMoveChange() generated.ProjectMoveChangeResolver {
	return &projectMoveChangeResolver{r}
}

func (r *projectMoveChangeResolver) Move(_ context.Context, e *model.Event) (*model.ProjectMove, error) {
	return r.registry.Moves.Changed(e.Change), nil
}

func (r *queryResolver) ProjectMove(ctx context.Context, name string) (*model.ProjectMove, error) {
	return r.registry.Moves.Newest(ctx, name), nil
}

func (r *queryResolver) PlanProjectMove(ctx context.Context, input model.MoveProjectInput) (*model.ProjectMove, error) {
	return r.registry.Moves.Plan(ctx, input)
}

func (r *mutationResolver) MoveProject(
	ctx context.Context, input model.MoveProjectInput,
) (*generated.MoveProjectPayload, error) {
	m, revision, err := r.registry.Moves.Start(ctx, input)
	return &generated.MoveProjectPayload{Move: m, Revision: revision}, err
}

func (r *mutationResolver) CancelProjectMove(
	ctx context.Context, input generated.CancelProjectMoveInput,
) (*generated.CancelProjectMovePayload, error) {
	m, revision, err := r.registry.Moves.Cancel(ctx, input.Name)
	return &generated.CancelProjectMovePayload{Move: m, Revision: revision}, err
}

func (r *subscriptionResolver) ProjectMoveChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ProjectFilter,
) (<-chan *model.Event, error) {
	if filter.Selects() {
		return r.registry.Links.Watch(ctx, model.KindProjectMove, *filter.Project, watch.Request{})
	}
	return r.registry.Moves.Watch(ctx, watch.Request{})
}

func (r *mutationResolver) BackUpProject(
	ctx context.Context, input generated.BackUpProjectInput,
) (*generated.BackUpProjectPayload, error) {
	out, err := r.registry.Backups.BackUpProject(ctx, input.Name)
	if err != nil {
		return nil, err
	}
	return &generated.BackUpProjectPayload{
		Jobs: out.Jobs, Warnings: pointers(out.Warnings), Revision: out.Revision,
	}, nil
}

func (r *mutationResolver) RecoverProject(
	ctx context.Context, input model.RecoverProjectInput,
) (*generated.RecoverProjectPayload, error) {
	out, err := r.registry.Restores.RecoverProject(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RecoverProjectPayload{
		Apps:     out.Apps,
		Jobs:     out.Jobs,
		Warnings: pointers(out.Warnings),
		Revision: out.Revision,
	}, nil
}
