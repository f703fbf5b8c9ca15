package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ProjectFollowing(ctx context.Context, name string) (*model.ProjectFollowing, error) {
	return r.registry.Following.Of(ctx, name), nil
}

func (r *mutationResolver) FollowProject(
	ctx context.Context, input model.FollowProjectInput,
) (*generated.FollowProjectPayload, error) {
	f, revision, err := r.registry.Following.Follow(ctx, input)
	return &generated.FollowProjectPayload{Following: f, Revision: revision}, err
}

func (r *mutationResolver) UnfollowProject(
	ctx context.Context, input model.UnfollowProjectInput,
) (*generated.UnfollowProjectPayload, error) {
	f, revision, err := r.registry.Following.Unfollow(ctx, input)
	return &generated.UnfollowProjectPayload{Following: f, Revision: revision}, err
}

func (r *mutationResolver) CheckProjectTags(
	ctx context.Context, input model.CheckProjectTagsInput,
) (*generated.CheckProjectTagsPayload, error) {
	f, revision, err := r.registry.Following.Check(ctx, input)
	return &generated.CheckProjectTagsPayload{Following: f, Revision: revision}, err
}
