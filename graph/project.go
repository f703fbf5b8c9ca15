package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

type (
	projectResolver       struct{ *Resolver }
	projectChangeResolver struct{ *Resolver }
)

// Project returns the resolvers of a project's computed fields.
func (r *Resolver) Project() generated.ProjectResolver { return &projectResolver{r} }

// ProjectChange returns the resolver of a change's project.
func (r *Resolver) ProjectChange() generated.ProjectChangeResolver { return &projectChangeResolver{r} }

func (r *queryResolver) Project(ctx context.Context, name string) (*model.Project, error) {
	return r.registry.Projects.Get(ctx, model.ProjectName(name)), nil
}

func (r *queryResolver) Projects(ctx context.Context, first *int, after *string) (*model.ProjectConnection, error) {
	return r.registry.Projects.List(ctx, pageOf(first, after))
}

func (r *queryResolver) Reach(ctx context.Context, from, to string) (*model.Reach, error) {
	return r.registry.Traffic.Reach(ctx, from, to)
}

func (r *projectResolver) Apps(ctx context.Context, p *model.Project) ([]*model.App, error) {
	return r.at(ctx).Projects.Apps(p), nil
}

func (r *projectResolver) Networks(ctx context.Context, p *model.Project) ([]*model.ProjectNetwork, error) {
	return r.at(ctx).Projects.Networks(p), nil
}

func (r *projectResolver) Exceptions(ctx context.Context, p *model.Project) ([]string, error) {
	return r.at(ctx).Projects.Exceptions(p), nil
}

func (r *projectChangeResolver) Project(_ context.Context, e *model.Event) (*model.Project, error) {
	return r.registry.Projects.Changed(e.Change), nil
}

func (r *mutationResolver) CloseProject(
	ctx context.Context, input generated.CloseProjectInput,
) (*generated.CloseProjectPayload, error) {
	p, revision, err := r.registry.Projects.Close(ctx, input.Name)
	return &generated.CloseProjectPayload{Project: p, Revision: revision}, err
}

func (r *mutationResolver) OpenProject(
	ctx context.Context, input generated.OpenProjectInput,
) (*generated.OpenProjectPayload, error) {
	p, revision, err := r.registry.Projects.Open(ctx, input.Name)
	return &generated.OpenProjectPayload{Project: p, Revision: revision}, err
}

func (r *mutationResolver) AllowProject(
	ctx context.Context, input model.AllowProjectInput,
) (*generated.AllowProjectPayload, error) {
	p, revision, err := r.registry.Projects.Allow(ctx, input)
	return &generated.AllowProjectPayload{Project: p, Revision: revision}, err
}

func (r *subscriptionResolver) ProjectChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ProjectFilter,
) (<-chan *model.Event, error) {
	if filter.Selects() {
		return r.registry.Links.Watch(ctx, model.KindProject, *filter.Project, watch.Request{})
	}
	return r.registry.Projects.Watch(ctx, watch.Request{})
}

func (r *subscriptionResolver) Directory(
	ctx context.Context, uid string, incarnation int64, known *string,
) (<-chan *model.DirectoryPart, error) {
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.DirectoryPart) error) error {
		return r.registry.Traffic.ServeNode(ctx, model.NodeUID(uid), incarnation, *known, yield)
	}), nil
}

func (r *mutationResolver) ReportDirectory(
	ctx context.Context, input generated.ReportDirectoryInput,
) (*generated.ReportDirectoryPayload, error) {
	revision, err := r.registry.Traffic.Report(ctx, model.NodeUID(input.UID), input.Incarnation, input.Mark)
	return &generated.ReportDirectoryPayload{Revision: revision}, err
}

func (r *queryResolver) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	return r.registry.Traffic.Forwarding(ctx)
}

func (r *mutationResolver) SetForwarding(
	ctx context.Context, input model.SetForwardingInput,
) (*generated.SetForwardingPayload, error) {
	f, revision, err := r.registry.Traffic.SetForwarding(ctx, input)
	return &generated.SetForwardingPayload{Forwarding: f, Revision: revision}, err
}

func (r *mutationResolver) IsolateProject(
	ctx context.Context, input generated.IsolateProjectInput,
) (*generated.IsolateProjectPayload, error) {
	p, revision, err := r.registry.Projects.Isolate(ctx, input.Name, *input.Isolated)
	return &generated.IsolateProjectPayload{Project: p, Revision: revision}, err
}
