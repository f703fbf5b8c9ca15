package graph

import (
	"context"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/registry/watch"
)

type appResolver struct{ *Resolver }

// App returns the resolvers of an app's fields.
func (r *Resolver) App() generated.AppResolver { return &appResolver{r} }

func (r *appResolver) Releases(ctx context.Context, a *muster.App) ([]*muster.Release, error) {
	return r.at(ctx).Releases(a), nil
}

func (r *appResolver) Services(ctx context.Context, a *muster.App) ([]*muster.Service, error) {
	return r.at(ctx).ReplicasOf(a), nil
}

func (r *queryResolver) App(ctx context.Context, id string) (*muster.App, error) {
	return r.registry.Seen(ctx).App(muster.AppID(id)), nil
}

func (r *queryResolver) Apps(
	ctx context.Context, filter *muster.AppFilter, first *int, after *string,
) (*muster.AppConnection, error) {
	return r.registry.Seen(ctx).Apps(filter, muster.PageInput{First: first, After: after})
}

func (r *queryResolver) PlanApp(ctx context.Context, input muster.DeployAppInput) (*muster.AppPlan, error) {
	if err := asked(input.Checks); err != nil {
		return nil, err
	}
	return r.registry.PlanApp(ctx, input)
}

func (r *subscriptionResolver) AppChanges(
	ctx context.Context, _ *muster.Cursor, _ *bool, filter *muster.AppFilter,
) (<-chan *muster.Event, error) {
	return r.registry.WatchApps(ctx, filter, watch.Request{})
}

func pointers[T any](list []T) []*T {
	out := make([]*T, len(list))
	for i := range list {
		out[i] = &list[i]
	}
	return out
}

func (r *mutationResolver) DeployApp(
	ctx context.Context, input muster.DeployAppInput,
) (*generated.DeployAppPayload, error) {
	if err := asked(input.Checks); err != nil {
		return nil, err
	}
	d, err := r.registry.DeployApp(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.DeployAppPayload{
		App: d.App, Release: d.Release, Changes: pointers(d.Changes), Revision: d.Revision,
		Volumes: pointers(d.Volumes), Warnings: pointers(d.Warnings),
	}, nil
}

func (r *mutationResolver) ScaleApp(
	ctx context.Context, input muster.ScaleAppInput,
) (*generated.ScaleAppPayload, error) {
	d, err := r.registry.ScaleAppWithWarnings(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.ScaleAppPayload{
		App: d.App, Revision: d.Revision, Volumes: pointers(d.Volumes), Warnings: pointers(d.Warnings),
	}, nil
}

func (r *mutationResolver) RollbackApp(
	ctx context.Context, input muster.RollbackAppInput,
) (*generated.RollbackAppPayload, error) {
	d, err := r.registry.RollbackApp(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RollbackAppPayload{
		App: d.App, Release: d.Release, Changes: pointers(d.Changes), Revision: d.Revision,
		Volumes: pointers(d.Volumes), Warnings: pointers(d.Warnings),
	}, nil
}

func (r *mutationResolver) RestartApp(
	ctx context.Context, input muster.RestartAppInput,
) (*generated.RestartAppPayload, error) {
	d, err := r.registry.RestartApp(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RestartAppPayload{
		App: d.App, Release: d.Release, Changes: pointers(d.Changes), Revision: d.Revision,
	}, nil
}

func (r *mutationResolver) StopApp(
	ctx context.Context, input generated.StopAppInput,
) (*generated.StopAppPayload, error) {
	a, revision, err := r.registry.StopApp(ctx, muster.AppID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.StopAppPayload{App: a, Revision: revision}, nil
}

func (r *mutationResolver) StartApp(
	ctx context.Context, input generated.StartAppInput,
) (*generated.StartAppPayload, error) {
	a, revision, err := r.registry.StartApp(ctx, muster.AppID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.StartAppPayload{App: a, Revision: revision}, nil
}

func (r *mutationResolver) RemoveApp(
	ctx context.Context, input generated.RemoveAppInput,
) (*generated.RemoveAppPayload, error) {
	a, revision, err := r.registry.RemoveApp(ctx, muster.AppID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.RemoveAppPayload{App: a, Revision: revision}, nil
}

func (r *mutationResolver) PauseRollout(
	ctx context.Context, input generated.PauseRolloutInput,
) (*generated.PauseRolloutPayload, error) {
	a, revision, err := r.registry.PauseRollout(ctx, muster.AppID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.PauseRolloutPayload{App: a, Revision: revision}, nil
}

func (r *mutationResolver) ResumeRollout(
	ctx context.Context, input generated.ResumeRolloutInput,
) (*generated.ResumeRolloutPayload, error) {
	a, revision, err := r.registry.ResumeRollout(ctx, muster.AppID(input.ID))
	if err != nil {
		return nil, err
	}
	return &generated.ResumeRolloutPayload{App: a, Revision: revision}, nil
}
