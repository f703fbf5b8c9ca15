package graph

import (
	"context"
	"slices"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) ServiceGroups(
	ctx context.Context, filter *model.ServiceGroupFilter, first *int, after *string, worstFirst *bool,
) (*model.ServiceGroupConnection, error) {
	page, selected := pageOf(first, after), graphql.CollectAllFields(ctx)
	needsAllGroups := value(worstFirst) || slices.Contains(selected, "counts") || slices.Contains(selected, "totalCount")
	if needsAllGroups {
		return r.registry.Insight.ServiceGroups(ctx, filter, page, value(worstFirst))
	}
	return r.registry.Insight.UncountedServiceGroups(ctx, filter, page)
}

func (r *serviceResolver) Group(ctx context.Context, service *model.Service) (*model.ServiceGroup, error) {
	return r.at(ctx).Insight.GroupOf(ctx, service), nil
}
