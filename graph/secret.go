package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

type secretChangeResolver struct{ *Resolver }

// SecretChange returns the resolver of a change's secret.
func (r *Resolver) SecretChange() generated.SecretChangeResolver { return &secretChangeResolver{r} }

func (r *secretChangeResolver) Secret(ctx context.Context, e *model.Event) (*model.Secret, error) {
	return r.registry.Seen(ctx).ChangedSecret(e.Change), nil
}

func (r *queryResolver) Secret(ctx context.Context, id string) (*model.Secret, error) {
	return r.registry.Seen(ctx).Secret(id), nil
}

func (r *queryResolver) Secrets(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.SecretConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedSecrets(filter.Source(), pageOf(first, after))
	}
	return r.registry.Catalog.Secrets(ctx, pageOf(first, after))
}

func (r *mutationResolver) SetSecret(ctx context.Context, input model.SetSecretInput) (*model.SetSecretPayload, error) {
	return r.registry.Apps.SetSecret(ctx, input)
}

func (r *mutationResolver) RemoveSecret(
	ctx context.Context, input generated.RemoveSecretInput,
) (*generated.RemoveSecretPayload, error) {
	s, revision, err := r.registry.Catalog.RemoveSecret(ctx, input.Name)
	return &generated.RemoveSecretPayload{Secret: s, Revision: revision}, err
}

func (r *subscriptionResolver) SecretChanges(
	ctx context.Context, _ *model.Cursor, _ *bool, filter *model.ProjectFilter,
) (<-chan *model.Event, error) {
	if filter.Selects() {
		return r.registry.Links.Watch(ctx, model.KindSecret, *filter.Project, watch.Request{})
	}
	return r.registry.Catalog.WatchSecrets(ctx, watch.Request{})
}

func (r *queryResolver) Encryption(ctx context.Context) (*model.Encryption, error) {
	return r.registry.Encryption(ctx)
}

func (r *mutationResolver) EnableEncryption(
	ctx context.Context, input generated.EnableEncryptionInput,
) (*model.EnableEncryptionPayload, error) {
	return r.registry.EnableEncryption(ctx, value(input.Plan))
}
