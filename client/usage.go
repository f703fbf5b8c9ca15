package client

import (
	"context"
	"iter"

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
		answer, err := operations.ListInstanceUsages(ctx, c.repeating, filter, page.First, page.After)
		list := orZero(answer.Instances)
		return list.Nodes, list.PageInfo, err
	})
}

// NodeUsages iterates over the resource usage of the matching nodes. It ends after the first error.
func (c *Client) NodeUsages(ctx context.Context, filter *model.NodeFilter) iter.Seq2[*NodeUsage, error] {
	return all(func(page model.PageInput) ([]*NodeUsage, PageInfo, error) {
		answer, err := operations.ListNodeUsages(ctx, c.repeating, filter, page.First, page.After)
		list := orZero(answer.Nodes)
		return list.Nodes, list.PageInfo, err
	})
}
