package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// The types of groups of services.
type (
	ServiceGroup           = operations.ServiceGroup
	ServiceGroupConnection = operations.ServiceGroupConnection
)

// UptimeOptions says how much of each group's history to return.
type UptimeOptions struct {
	Days    int  // including today; 0: model.MaxUptimeDays
	Details bool // also each day and each outage
}

// ServiceGroups returns a page of the apps and the names of other services, with their counts and uptime, sorted by
// project and name. A nil filter matches all except removed ones.
func (c *Client) ServiceGroups(
	ctx context.Context, filter *model.ServiceGroupFilter, uptime UptimeOptions, page model.PageInput,
) (*ServiceGroupConnection, error) {
	if uptime.Days == 0 {
		uptime.Days = model.MaxUptimeDays
	}
	answer, err := operations.ListServiceGroups(ctx, c.repeating,
		filter, uptime.Days, uptime.Details, page.First, page.After)
	return c.required(answer.ServiceGroups, err)
}
