package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ProjectFollowing returns how a project follows its image tags. NOT_FOUND: it never has.
func (c *Client) ProjectFollowing(ctx context.Context, name string) (*model.ProjectFollowing, error) {
	answer, err := operations.ReadProjectFollowing(ctx, c.repeating, name)
	return found(answer.ProjectFollowing, err,
		"project %s has no automatic updates: see muster project follow --help", name)
}

// FollowProject lets a project look for moved image tags on a schedule, with the rights of the client's key.
// CONFLICT: it is a copy, runs no image from a tag, or cannot be backed up.
func (c *Client) FollowProject(ctx context.Context, input model.FollowProjectInput) (*model.ProjectFollowing, error) {
	answer, err := operations.FollowProject(ctx, c.repeating, input)
	return c.required(orZero(answer.FollowProject).Following, err)
}

// UnfollowProject ends the schedule of FollowProject, and a look that is under way.
func (c *Client) UnfollowProject(ctx context.Context, name string) (*model.ProjectFollowing, error) {
	answer, err := operations.UnfollowProject(ctx, c.repeating, model.UnfollowProjectInput{Name: name})
	return c.required(orZero(answer.UnfollowProject).Following, err)
}

// CheckProjectTags begins one look for moved image tags. It has ended when ProjectFollowing is idle again.
func (c *Client) CheckProjectTags(
	ctx context.Context, input model.CheckProjectTagsInput,
) (*model.ProjectFollowing, error) {
	answer, err := operations.CheckProjectTags(ctx, c.repeating, input)
	return c.required(orZero(answer.CheckProjectTags).Following, err)
}
