package client

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for maintenances.
type (
	MaintenanceResult  = operations.MaintenanceResult
	EndedMaintenance   = operations.EndedMaintenance
	MaintenanceSummary = operations.MaintenanceSummary
	ListedMaintenance  = operations.ListedMaintenance
)

// SetMaintenance creates, changes or ends the maintenance of some services, of a node or of a selector. CONFLICT: a
// service is a replica, the input doesn't acknowledge a risk, or an end has ended nothing while another maintenance
// covers a service of the target.
func (c *Client) SetMaintenance(ctx context.Context, input model.SetMaintenanceInput) (*MaintenanceResult, error) {
	answer, err := operations.SetMaintenance(ctx, c.repeating, input)
	return c.required(answer.SetMaintenance, err)
}

// PlanMaintenance returns the services that SetMaintenance would change, and its risks.
func (c *Client) PlanMaintenance(ctx context.Context, input model.SetMaintenanceInput) (*ServicePlan, error) {
	answer, err := operations.PlanMaintenance(ctx, c.repeating, input)
	return c.required(answer.PlanMaintenance, err)
}

// EndMaintenance ends a maintenance by its id, for all of its services or for some. NOT_FOUND: it has ended already.
func (c *Client) EndMaintenance(ctx context.Context, input model.EndMaintenanceInput) (*EndedMaintenance, error) {
	answer, err := operations.EndMaintenance(ctx, c.once, input)
	return c.required(answer.EndMaintenance, err)
}

// AllMaintenances iterates over the maintenances, oldest first, each with its first five services. Unless service is
// empty, it returns only those that cover the service with that id or name. It ends after the first error.
func (c *Client) AllMaintenances(ctx context.Context, service model.ServiceID) iter.Seq2[*ListedMaintenance, error] {
	return all(func(page model.PageInput) ([]*ListedMaintenance, PageInfo, error) {
		answer, err := operations.ListMaintenances(ctx, c.repeating, string(service), page.First, page.After)
		return unpackPage[ListedMaintenance](c.required(answer.Maintenances, err))
	})
}
