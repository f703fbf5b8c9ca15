package graph

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Image(ctx context.Context, name string) (*model.Image, error) {
	if bare, isID := strings.CutPrefix(name, "image/"); isID && r.registry.Catalog.Image(name) == nil {
		name = bare
	}
	if err := model.CheckImageName("name", name); err != nil {
		return nil, err
	}
	return r.registry.Catalog.UsableImage(ctx, name)
}

func (r *queryResolver) Images(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.ImageConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedImages(filter.Source(), pageOf(first, after))
	}
	return r.registry.Seen(ctx).Images(pageOf(first, after))
}

func (r *mutationResolver) RemoveImage(ctx context.Context, input generated.RemoveImageInput) (*generated.RemoveImagePayload, error) {
	i, usedBy, revision, err := r.registry.Catalog.RemoveImage(ctx, input.Name)
	return &generated.RemoveImagePayload{Image: i, UsedBy: usedBy, Revision: revision}, err
}

func (r *Resolver) Image() generated.ImageResolver { return &imageResolver{r} }

type imageResolver struct{ *Resolver }

func (r *imageResolver) SharedSize(ctx context.Context, i *model.Image) (int64, error) {
	return r.at(ctx).Catalog.SharedSize(i), nil
}

func (r *imageResolver) Complete(_ context.Context, i *model.Image) (bool, error) {
	return !r.registry.Catalog.LacksFiles(i.Digest), nil
}

func (r *queryResolver) ImageTag(ctx context.Context, name string) (*model.ImageTag, error) {
	if err := model.CheckImageName("name", name); err != nil {
		return nil, err
	}
	if i, err := r.registry.Catalog.UsableImage(ctx, name); i == nil {
		return nil, err
	}
	return r.registry.Catalog.ImageTag(ctx, name), nil
}

func (r *queryResolver) StoredLayers(ctx context.Context, digests []string) ([]string, error) {
	return r.registry.Catalog.StoredLayers(ctx, digests)
}

func (r *queryResolver) RegistryLogins(ctx context.Context) ([]*model.RegistryLogin, error) {
	return r.registry.Catalog.RegistryLogins(ctx)
}

func (r *mutationResolver) PullImage(
	ctx context.Context, input model.PullImageInput,
) (*generated.PullImagePayload, error) {
	pull, revision, err := r.registry.Catalog.PullImage(ctx, input)
	return &generated.PullImagePayload{Pull: pull, Revision: revision}, err
}

func (r *mutationResolver) LoginRegistry(
	ctx context.Context, input model.RegistryLogin,
) (*generated.LoginRegistryPayload, error) {
	login, revision, err := r.registry.Catalog.LoginRegistry(ctx, input)
	return &generated.LoginRegistryPayload{Login: login, Revision: revision}, err
}

func (r *mutationResolver) LogoutRegistry(
	ctx context.Context, input generated.LogoutRegistryInput,
) (*generated.LogoutRegistryPayload, error) {
	login, revision, err := r.registry.Catalog.LogoutRegistry(ctx, input.Host)
	return &generated.LogoutRegistryPayload{Login: login, Revision: revision}, err
}

func (r *mutationResolver) PruneImages(
	ctx context.Context, input model.PruneImagesInput,
) (*generated.PruneImagesPayload, error) {
	images, revision, err := r.registry.Catalog.PruneImages(ctx, input)
	return &generated.PruneImagesPayload{Images: images, Revision: revision}, err
}
