package graph

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ServiceGroups(
	ctx context.Context, filter *model.ServiceGroupFilter, first *int, after *string, worstFirst *bool,
) (*model.ServiceGroupConnection, error) {
	return r.registry.ServiceGroups(ctx, filter, model.PageInput{First: first, After: after}, value(worstFirst))
}

func (r *serviceResolver) Group(ctx context.Context, service *model.Service) (*model.ServiceGroup, error) {
	return r.at(ctx).GroupOf(ctx, service), nil
}
