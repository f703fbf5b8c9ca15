package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// PlanProjectCopy returns what CopyProject would do.
func (c *Client) PlanProjectCopy(ctx context.Context, input model.CopyProjectInput) (*model.CopyPlan, error) {
	answer, err := operations.PlanProjectCopy(ctx, c.repeating, input)
	return c.required(answer.PlanProjectCopy, err)
}

// CopyProject creates an isolated copy of a project, and returns while its volumes are restored. ApplyProject updates a
// copy, and RemoveProject removes it with its data. For retries, see ApplyProject.
func (c *Client) CopyProject(ctx context.Context, input model.CopyProjectInput) (*model.CopyPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.CopyProject(ctx, c.repeating, input)
	return c.required(orZero(answer.CopyProject).Plan, err)
}

// WaitForCopy returns a copy once it has started or failed, or nil once the key sees none. WaitForProject then
// waits for its apps. It also waits while no server answers.
func (c *Client) WaitForCopy(ctx context.Context, name string) (*model.ProjectCopy, error) {
	// A project's key gets no event for the end of a copy, which is then outside of its scope.
	tick := time.NewTicker(time.Second / 2)
	defer tick.Stop()
	for {
		switch p, err := c.Project(ctx, name); {
		case model.CodeOf(err) == model.NotFound, model.CodeOf(err) == model.Forbidden:
			return nil, nil
		case model.CodeOf(err) == model.Unavailable:
		case err != nil:
			return nil, err
		case p.Copy == nil || p.Copy.Status == model.CopyStarted || p.Copy.Status == model.CopyFailed:
			return p.Copy, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-tick.C:
		}
	}
}
