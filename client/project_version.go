package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// PlanProject returns what ApplyProject would do. It needs neither the consents nor the uploads of the input.
func (c *Client) PlanProject(
	ctx context.Context, input model.ApplyProjectInput, image model.PlanImage,
) (*model.ProjectPlan, error) {
	answer, err := operations.PlanProject(ctx, c.repeating, input, image)
	return c.required(answer.PlanProject, err)
}

// ApplyProject deploys all apps of a project in one commit, and returns while they are rolled out. For retries, see
// DeployApp. The result of a repeated request lists no apps.
func (c *Client) ApplyProject(ctx context.Context, input model.ApplyProjectInput) (*model.ProjectPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.ApplyProject(ctx, c.repeating, input)
	return c.required(orZero(answer.ApplyProject).Plan, err)
}

// PlanProjectRollback returns what RollbackProject would do.
func (c *Client) PlanProjectRollback(
	ctx context.Context, input model.RollbackProjectInput,
) (*model.ProjectPlan, error) {
	answer, err := operations.PlanProjectRollback(ctx, c.repeating, input)
	return c.required(answer.PlanProjectRollback, err)
}

// RollbackProject restores an earlier version of a project as a new version. For retries, see ApplyProject.
func (c *Client) RollbackProject(ctx context.Context, input model.RollbackProjectInput) (*model.ProjectPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.RollbackProject(ctx, c.repeating, input)
	return c.required(orZero(answer.RollbackProject).Plan, err)
}

// PlanProjectRemoval returns what RemoveProject would do.
func (c *Client) PlanProjectRemoval(ctx context.Context, input model.RemoveProjectInput) (*model.ProjectPlan, error) {
	answer, err := operations.PlanProjectRemoval(ctx, c.repeating, input)
	return c.required(answer.PlanProjectRemoval, err)
}

// RemoveProject begins to remove the apps that were applied with a project. For retries, see ApplyProject. NOT_FOUND:
// the project was never applied, or nothing is left of it.
func (c *Client) RemoveProject(ctx context.Context, input model.RemoveProjectInput) (*model.ProjectPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.RemoveProject(ctx, c.repeating, input)
	return c.required(orZero(answer.RemoveProject).Plan, err)
}

// ProjectVersions returns the retained versions of a project, newest first.
func (c *Client) ProjectVersions(ctx context.Context, name string) ([]model.ProjectVersion, error) {
	answer, err := operations.ProjectVersions(ctx, c.repeating, name)
	project, err := found(answer.Project, err, noProject, name)
	return orZero(project).Versions, err
}

// WatchProjects watches the settings and the status of projects; see WatchHealth.
func (c *Client) WatchProjects(ctx context.Context, o WatchOptions, each func(Event) error) error {
	return c.watch(ctx, subscription{"WatchProjects", operations.WatchProjects_Operation, nil}, o, each)
}

var errProjectSettled = errors.New("the project has settled")

// WaitForProject returns the state of a project once it is neither DEPLOYING nor REMOVING. A project that is not
// applied counts as REMOVED. progress, unless nil, gets each state before that.
func (c *Client) WaitForProject(
	ctx context.Context, name string, progress func(*model.AppliedProject),
) (*model.AppliedProject, error) {
	return c.waitWhile(ctx, name, isChanging, progress)
}

// WaitForVerdict is WaitForProject that also waits while the verdict on the latest version is PENDING.
func (c *Client) WaitForVerdict(
	ctx context.Context, name string, progress func(*model.AppliedProject),
) (*model.AppliedProject, error) {
	isOpen := func(p *model.AppliedProject) bool { return isChanging(p) || p.Verdict.Is(model.VersionPending) }
	return c.waitWhile(ctx, name, isOpen, progress)
}

func isChanging(p *model.AppliedProject) bool {
	return p.Status == model.ProjectDeploying || p.Status == model.ProjectRemoving
}

func (c *Client) waitWhile(
	ctx context.Context, name string, waits func(*model.AppliedProject) bool, progress func(*model.AppliedProject),
) (*model.AppliedProject, error) {
	var last *model.AppliedProject
	err := c.WatchProjects(ctx, WatchOptions{StartOver: true}, func(e Event) error {
		switch {
		case e.Type == EventRestart:
			last = nil
			return nil
		case e.Project != nil && strings.EqualFold(e.Project.Name, name):
			last = e.Project.Applied
		case e.Cursor == "" || last != nil: // the first cursor ends the list of the present projects
			return nil
		}
		if last == nil || !waits(last) {
			return errProjectSettled
		}
		if progress != nil {
			progress(last)
		}
		return nil
	})
	if !errors.Is(err, errProjectSettled) {
		return nil, err
	}
	return cmp.Or(last, &model.AppliedProject{Status: model.ProjectRemoved}), nil
}
