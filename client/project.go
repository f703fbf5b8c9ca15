package client

import (
	"context"
	"iter"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Project is a project with its apps and networks.
type Project = operations.Project

// Project returns a project. It returns NOT_FOUND if that has neither apps nor settings.
func (c *Client) Project(ctx context.Context, name string) (*Project, error) {
	whole := func(r *operations.GetProjectResponse) *operations.GetProjectResponse { return r }
	answer, err := repeat(ctx, c, newCall(operations.GetProject, name, whole))
	switch {
	case err != nil:
		return nil, err
	case answer.Project == nil:
		return nil, missing("there is no project %q: see muster project list", name)
	}
	return answer.Project, nil
}

// AllProjects walks the projects, sorted by name. It ends after an error.
func (c *Client) AllProjects(ctx context.Context) iter.Seq2[*Project, error] {
	pick := func(r *operations.ListProjectsResponse) *operations.ListProjectsProjectsProjectConnection {
		return r.Projects
	}
	return func(yield func(*Project, error) bool) {
		var after *string
		for {
			page, err := repeat(ctx, c, newCall(operations.ListProjects, after, pick))
			if err != nil {
				yield(nil, err)
				return
			}
			for _, edge := range page.Edges {
				if !yield(&edge.Node, nil) {
					return
				}
			}
			if !page.PageInfo.HasNextPage {
				return
			}
			after = page.PageInfo.EndCursor
		}
	}
}

// CloseProject closes a project. It returns CONFLICT if the node of one of its instances has no filter.
func (c *Client) CloseProject(ctx context.Context, name string) (*Project, error) {
	pick := func(r *operations.CloseProjectResponse) *Project { return orZero(r.CloseProject).Project }
	return once(ctx, c, newCall(operations.CloseProject, name, pick))
}

// OpenProject lets every instance connect to a project.
func (c *Client) OpenProject(ctx context.Context, name string) (*Project, error) {
	pick := func(r *operations.OpenProjectResponse) *Project { return orZero(r.OpenProject).Project }
	return once(ctx, c, newCall(operations.OpenProject, name, pick))
}

// IsolateProject isolates a project, or ends its isolation. It returns CONFLICT if the project has apps or instances.
func (c *Client) IsolateProject(ctx context.Context, name string, isolated bool) (*Project, error) {
	send := func(ctx context.Context, api graphql.Client, name string) (*operations.IsolateProjectResponse, error) {
		return operations.IsolateProject(ctx, api, name, isolated)
	}
	pick := func(r *operations.IsolateProjectResponse) *Project { return orZero(r.IsolateProject).Project }
	return once(ctx, c, newCall(send, name, pick))
}

// AllowProject changes who may connect to a project while it is closed.
func (c *Client) AllowProject(ctx context.Context, input model.AllowProjectInput) (*Project, error) {
	pick := func(r *operations.AllowProjectResponse) *Project { return orZero(r.AllowProject).Project }
	return once(ctx, c, newCall(operations.AllowProject, input, pick))
}

// Reach follows a TCP connection from an app, a service or an instance to HOST[:PORT], up to the first broken link.
func (c *Client) Reach(ctx context.Context, from, to string) (*model.Reach, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*model.Reach, error) {
		answer, err := operations.Reach(ctx, api, from, to)
		return orZero(answer).Reach, err
	})
}
