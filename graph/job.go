package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

type (
	jobResolver       struct{ *Resolver }
	jobChangeResolver struct{ *Resolver }
)

// Job returns the resolver of a job's runs.
func (r *Resolver) Job() generated.JobResolver { return &jobResolver{r} }

// JobChange returns the resolvers of a change's job and run.
func (r *Resolver) JobChange() generated.JobChangeResolver { return &jobChangeResolver{r} }

func (r *jobResolver) Runs(ctx context.Context, j *model.Job) ([]*model.JobRun, error) {
	return r.at(ctx).Jobs.RunsOf(ctx, j), nil
}

func (r *jobResolver) SettingsVersion(ctx context.Context, j *model.Job) (string, error) {
	return r.at(ctx).Jobs.SettingsVersion(j), nil
}

func (r *jobResolver) Warnings(ctx context.Context, j *model.Job) ([]*model.Warning, error) {
	return pointers(r.at(ctx).Jobs.WarningsOf(ctx, j)), nil
}

func (r *jobChangeResolver) Job(_ context.Context, e *model.Event) (*model.Job, error) {
	return r.registry.Jobs.ChangedJob(e.Change), nil
}

func (r *jobChangeResolver) Run(_ context.Context, e *model.Event) (*model.JobRun, error) {
	return r.registry.Jobs.ChangedRun(e.Change), nil
}

func (r *queryResolver) Jobs(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.JobConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedJobs(filter.Source(), pageOf(first, after))
	}
	return r.registry.Jobs.List(ctx, pageOf(first, after))
}

func (r *queryResolver) Job(ctx context.Context, name string) (*model.Job, error) {
	return r.registry.Jobs.Get(ctx, name)
}

func (r *mutationResolver) CreateJob(
	ctx context.Context, input model.CreateJobInput,
) (*generated.CreateJobPayload, error) {
	j, revision, err := r.registry.Jobs.Create(ctx, input)
	return &generated.CreateJobPayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) RunJob(
	ctx context.Context, input generated.RunJobInput,
) (*generated.RunJobPayload, error) {
	run, revision, err := r.registry.Jobs.Start(ctx, input.Name, *input.RequestID)
	return &generated.RunJobPayload{Run: run, Revision: revision}, err
}

func (r *mutationResolver) CancelJob(
	ctx context.Context, input generated.CancelJobInput,
) (*generated.CancelJobPayload, error) {
	runs, revision, err := r.registry.Jobs.Cancel(ctx, input.Name)
	return &generated.CancelJobPayload{Runs: runs, Revision: revision}, err
}

func (r *mutationResolver) RemoveJob(
	ctx context.Context, input generated.RemoveJobInput,
) (*generated.RemoveJobPayload, error) {
	j, revision, err := r.registry.Jobs.Remove(ctx, input.Name)
	return &generated.RemoveJobPayload{Job: j, Revision: revision}, err
}

func (r *subscriptionResolver) JobChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ProjectFilter,
) (<-chan *model.Event, error) {
	if filter.Selects() {
		return r.registry.Links.Watch(ctx, model.KindJob, *filter.Project, watch.Request{})
	}
	return r.registry.Jobs.Watch(ctx, watch.Request{})
}

func (r *subscriptionResolver) JobLogs(
	ctx context.Context, name string, run int, after *string, tail *int, follow *bool,
) (<-chan *model.AppLogPiece, error) {
	in := model.AppLogsInput{After: value(after), Tail: tail, Follow: value(follow)}
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.AppLogPiece) error) error {
		return r.registry.Jobs.Logs(ctx, name, run, in, yield)
	}), nil
}
