package client

import (
	"context"
	"iter"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for resource usage.
type (
	InstanceUsage = operations.InstanceUsage
	NodeUsage     = operations.NodeUsage
)

// InstanceUsages iterates over the resource usage of the matching instances. It ends after the first error.
func (c *Client) InstanceUsages(ctx context.Context, filter *model.InstanceFilter) iter.Seq2[*InstanceUsage, error] {
	return all(func(page model.PageInput) ([]*InstanceUsage, PageInfo, error) {
		answer, err := repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*operations.ListInstanceUsagesResponse, error) {
			return operations.ListInstanceUsages(ctx, api, filter, page.First, page.After)
		})
		if err != nil || answer.Instances == nil {
			return nil, PageInfo{}, err
		}
		return unpackPage[InstanceUsage](answer.Instances, nil)
	})
}

// NodeUsages iterates over the resource usage of the matching nodes. It ends after the first error.
func (c *Client) NodeUsages(ctx context.Context, filter *model.NodeFilter) iter.Seq2[*NodeUsage, error] {
	return all(func(page model.PageInput) ([]*NodeUsage, PageInfo, error) {
		answer, err := repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*operations.ListNodeUsagesResponse, error) {
			return operations.ListNodeUsages(ctx, api, filter, page.First, page.After)
		})
		if err != nil || answer.Nodes == nil {
			return nil, PageInfo{}, err
		}
		return unpackPage[NodeUsage](answer.Nodes, nil)
	})
}
