package client

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// AllServiceSummaries is AllServices with only the fields of a row in a table: the names, states and reasons of a
// service, and where it runs and listens. Its settings and the results of its checks stay empty.
func (c *Client) AllServiceSummaries(ctx context.Context, filter *model.ServiceFilter) iter.Seq2[*Service, error] {
	return all(func(page model.PageInput) ([]*Service, PageInfo, error) {
		answer, err := operations.ListServiceSummaries(ctx, c.repeating, filter, page.First, page.After)
		list := orZero(answer.Services)
		return list.Nodes, list.PageInfo, err
	})
}

// CountApps returns the number of apps in each state that occurs, sorted by state.
func (c *Client) CountApps(ctx context.Context) ([]StatusCount, error) {
	answer, err := operations.CountApps(ctx, c.repeating)
	return orZero(answer.ClusterHealth).Apps, err
}
