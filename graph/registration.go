package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

// RegistrationFilter returns the resolver of the filter's annotations, because gqlgen cannot bind a pointer to a map.
func (r *Resolver) RegistrationFilter() generated.RegistrationFilterResolver {
	return registrationFilterResolver{}
}

type registrationFilterResolver struct{}

func (registrationFilterResolver) Annotations(_ context.Context, filter *model.RegistrationFilter, m model.Map) error {
	filter.Annotations = &m
	return nil
}

func (r *queryResolver) RetiredServices(_ context.Context, ids []string) ([]string, error) {
	return r.registry.Discovery.RetiredServices(ids), nil
}

func (r *subscriptionResolver) RegistrationChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.RegistrationFilter,
) (<-chan *model.Event, error) {
	return r.registry.Discovery.WatchRegistrations(ctx, value(filter), watch.Request{})
}

func (r *mutationResolver) Register(ctx context.Context, input model.RegisterInput) (*generated.RegisterPayload, error) {
	if err := transport.Outcome(ctx); err != nil {
		return nil, err
	}
	e, revision, err := r.registry.Discovery.Register(ctx, input)
	return &generated.RegisterPayload{Registration: e, Revision: revision}, err
}

func (r *mutationResolver) Deregister(ctx context.Context, input model.DeregisterInput) (*generated.DeregisterPayload, error) {
	e, revision, err := r.registry.Discovery.Deregister(ctx, input)
	return &generated.DeregisterPayload{Registration: e, Revision: revision}, err
}

func (r *mutationResolver) VerifyFeed(ctx context.Context, input generated.VerifyFeedInput) (*generated.VerifyFeedPayload, error) {
	found, err := r.registry.Discovery.VerifyFeed(ctx, value(input.Repair))
	return &generated.VerifyFeedPayload{Findings: pointers(found)}, err
}

// TTL returns an empty string if the entry has no TTL.
func (r *registrationResolver) TTL(_ context.Context, e *model.Entry) (string, error) {
	return ttlText(e), nil
}

func ttlText(e *model.Entry) string {
	if e.TTL == nil {
		return ""
	}
	return model.FormatRegistrationTTL(*e.TTL)
}

func (r *registrationResolver) Stale(_ context.Context, e *model.Entry) (bool, error) {
	return e.Status == model.EntryStale, nil
}

func (r *serviceResolver) Withheld(ctx context.Context, s *model.Service) (bool, error) {
	return r.at(ctx).Discovery.IsWithheld(s), nil
}

func (r *serviceResolver) RegistrationProblems(ctx context.Context, s *model.Service) ([]string, error) {
	return r.at(ctx).Discovery.EntryProblems(s), nil
}

func (r *serviceResolver) HasDefaultEntries(_ context.Context, s *model.Service) (bool, error) {
	return s.External != nil && s.External.DefaultEntries, nil
}

func (r *serviceResolver) Entries(ctx context.Context, s *model.Service) ([]*model.Entry, error) {
	return r.at(ctx).Discovery.ServiceEntries(s), nil
}

func (r *serviceResolver) NoEntryBecause(ctx context.Context, s *model.Service) (string, error) {
	return r.at(ctx).Discovery.WhyNoEntry(s), nil
}
