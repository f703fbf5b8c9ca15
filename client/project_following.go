package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ProjectFollowing returns how a project follows its image tags. NOT_FOUND: it never has.
func (c *Client) ProjectFollowing(ctx context.Context, name string) (*model.ProjectFollowing, error) {
	pick := func(r *operations.ReadProjectFollowingResponse) *model.ProjectFollowing { return r.ProjectFollowing }
	f, err := unwrap(ctx, c, repeat, with(operations.ReadProjectFollowing, name), pick)
	if f == nil && err == nil {
		err = model.Errorf(model.NotFound,
			"project %s has no automatic updates: see muster project follow --help", name)
	}
	return f, err
}

// FollowProject lets a project look for moved image tags on a schedule, with the rights of the client's key.
// CONFLICT: it is a copy, runs no image from a tag, or cannot be backed up.
func (c *Client) FollowProject(ctx context.Context, input model.FollowProjectInput) (*model.ProjectFollowing, error) {
	pick := func(r *operations.FollowProjectResponse) *model.ProjectFollowing { return r.FollowProject.Following }
	return repeat(ctx, c, newCall(operations.FollowProject, input, pick))
}

// UnfollowProject ends the schedule of FollowProject, and a look that is under way.
func (c *Client) UnfollowProject(ctx context.Context, name string) (*model.ProjectFollowing, error) {
	pick := func(r *operations.UnfollowProjectResponse) *model.ProjectFollowing {
		return r.UnfollowProject.Following
	}
	return repeat(ctx, c, newCall(operations.UnfollowProject, model.UnfollowProjectInput{Name: name}, pick))
}

// CheckProjectTags begins one look for moved image tags. It has ended when ProjectFollowing is idle again.
func (c *Client) CheckProjectTags(
	ctx context.Context, input model.CheckProjectTagsInput,
) (*model.ProjectFollowing, error) {
	pick := func(r *operations.CheckProjectTagsResponse) *model.ProjectFollowing {
		return r.CheckProjectTags.Following
	}
	return repeat(ctx, c, newCall(operations.CheckProjectTags, input, pick))
}
