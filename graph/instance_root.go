package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *instanceResolver) Move(ctx context.Context, i *model.Instance) (*model.ProjectMove, error) {
	return r.registry.Moves.NewestOfInstance(ctx, i.ID), nil
}

func (r *instanceResolver) OwnedVolumeNames(ctx context.Context, i *model.Instance) ([]string, error) {
	return r.seen(ctx).OwnedVolumes(i), nil
}

func (r *queryResolver) PlanMounts(ctx context.Context, input model.PlanMountsInput) ([]*model.Warning, error) {
	warnings, err := r.seen(ctx).PlanMounts(input)
	return pointers(warnings), err
}

func (r *mutationResolver) MoveInstance(
	ctx context.Context, input model.MoveInstanceInput,
) (*generated.MoveInstancePayload, error) {
	m, revision, err := r.registry.Moves.StartInstance(ctx, input)
	return &generated.MoveInstancePayload{Move: m, Revision: revision}, err
}

func (r *mutationResolver) RecoverInstance(
	ctx context.Context, input model.RecoverInstanceInput,
) (*generated.RecoverInstancePayload, error) {
	out, err := r.registry.Restores.RecoverInstance(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RecoverInstancePayload{
		Instance: out.Instance,
		Job:      out.Job,
		Warnings: pointers(out.Warnings),
		Revision: out.Revision,
	}, nil
}

func (r *mutationResolver) BackUpInstance(
	ctx context.Context, input model.BackUpInstanceInput,
) (*generated.BackUpInstancePayload, error) {
	j, revision, err := r.registry.Backups.BackUpInstance(ctx, input.ID)
	return &generated.BackUpInstancePayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) RestoreInstance(
	ctx context.Context, input model.RestoreInstanceInput,
) (*generated.RestoreInstancePayload, error) {
	j, revision, err := r.registry.Restores.RestoreInstance(ctx, input)
	if err != nil {
		return nil, err
	}
	warnings := pointers(r.registry.RestoreWarnings(j))
	return &generated.RestoreInstancePayload{Job: j, Warnings: warnings, Revision: revision}, nil
}

func (r *mutationResolver) CloneInstance(
	ctx context.Context, input model.CloneInstanceInput,
) (*generated.CloneInstancePayload, error) {
	i, revision, err := r.registry.Restores.CloneInstance(ctx, input)
	return &generated.CloneInstancePayload{Instance: i, Revision: revision}, err
}
