package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/internal/text/envfile"
	"github.com/muster-cloud/muster/model"
)

type releaseResolver struct{ *Resolver }

// Release returns the resolvers of a release's fields.
func (r *Resolver) Release() generated.ReleaseResolver { return &releaseResolver{r} }

func (r *releaseResolver) Changes(ctx context.Context, release *model.Release, from *int) ([]*model.FieldChange, error) {
	changes, found := r.at(ctx).Apps.CompareRelease(ctx, release, *from)
	if !found {
		return nil, nil
	}
	return pointers(changes), nil
}

func (r *queryResolver) AppSettings(ctx context.Context, id string) (*model.EditableSettings, error) {
	return r.registry.AppSettings(ctx, model.AppID(id)), nil
}

func (r *queryResolver) PlanRollback(ctx context.Context, input model.RollbackAppInput) (*model.AppPlan, error) {
	return r.registry.Apps.PlanRollback(ctx, input)
}

func (r *queryResolver) ParseVariables(_ context.Context, text string) (*model.ParsedVariables, error) {
	env, notes, err := envfile.ParsePasted(text)
	if err != nil {
		return nil, model.InvalidField("text", "%v", err)
	}
	return &model.ParsedVariables{Env: env, Notes: notes}, nil
}
