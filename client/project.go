package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

const noProject = "there is no project %q: see muster project list"

// Project is a project with its apps and networks.
type Project = operations.Project

// Project returns a project. It returns NOT_FOUND if that has neither apps nor settings.
func (c *Client) Project(ctx context.Context, name string) (*Project, error) {
	answer, err := operations.GetProject(ctx, c.repeating, name)
	return found(answer.Project, err, noProject, name)
}

// AllProjects walks the projects, sorted by name. It ends after an error.
func (c *Client) AllProjects(ctx context.Context) iter.Seq2[*Project, error] {
	return all(func(page model.PageInput) ([]*Project, PageInfo, error) {
		answer, err := operations.ListProjects(ctx, c.repeating, page.After)
		list := orZero(answer.Projects)
		return list.Nodes, list.PageInfo, err
	})
}

// CloseProject closes a project. It returns CONFLICT if the node of one of its instances has no filter.
func (c *Client) CloseProject(ctx context.Context, name string) (*Project, error) {
	answer, err := operations.CloseProject(ctx, c.repeating, name)
	return c.required(orZero(answer.CloseProject).Project, err)
}

// OpenProject lets every instance connect to a project.
func (c *Client) OpenProject(ctx context.Context, name string) (*Project, error) {
	answer, err := operations.OpenProject(ctx, c.repeating, name)
	return c.required(orZero(answer.OpenProject).Project, err)
}

// IsolateProject isolates a project, or ends its isolation. It returns CONFLICT if the project has apps or instances.
func (c *Client) IsolateProject(ctx context.Context, name string, isolated bool) (*Project, error) {
	answer, err := operations.IsolateProject(ctx, c.once, name, isolated)
	return c.required(orZero(answer.IsolateProject).Project, err)
}

// AllowProject changes who may connect to a project while it is closed.
func (c *Client) AllowProject(ctx context.Context, input model.AllowProjectInput) (*Project, error) {
	answer, err := operations.AllowProject(ctx, c.once, input)
	return c.required(orZero(answer.AllowProject).Project, err)
}

// Reach follows a TCP connection from an app, a service or an instance to HOST[:PORT], up to the first broken link.
func (c *Client) Reach(ctx context.Context, from, to string) (*model.Reach, error) {
	answer, err := operations.Reach(ctx, c.repeating, from, to)
	return c.required(answer.Reach, err)
}

// LookUpName returns what Docker Compose would call by a name, and the apps of any project that the name may mean.
func (c *Client) LookUpName(ctx context.Context, name string) (*model.NameMeaning, error) {
	answer, err := operations.LookUpName(ctx, c.repeating, name)
	return c.required(answer.LookUpName, err)
}

// StopProject stops apps of a project, and keeps their instances. It returns the names of the selected apps.
func (c *Client) StopProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.NoDeps = false
	answer, err := operations.StopProject(ctx, c.repeating, input)
	return orZero(answer.StopProject).Apps, err
}

// StartProject starts the apps of a project that are stopped or have ended. It returns the names of the selected apps.
func (c *Client) StartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.Grace = nil
	answer, err := operations.StartProject(ctx, c.repeating, input)
	return orZero(answer.StartProject).Apps, err
}

// RestartProject restarts apps of a project in their instances. It returns the names of the selected apps.
func (c *Client) RestartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.RestartProject(ctx, c.repeating, input)
	return orZero(answer.RestartProject).Apps, err
}
