package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

// Maintenance returns the resolvers of a maintenance's computed fields.
func (r *Resolver) Maintenance() generated.MaintenanceResolver { return &maintenanceResolver{r} }

type maintenanceResolver struct{ *Resolver }

func (r *queryResolver) Maintenances(
	ctx context.Context, serviceID *string, first *int, after *string,
) (*model.MaintenanceConnection, error) {
	return r.registry.Services.Maintenances(ctx, serviceID, pageOf(first, after))
}

func (r *queryResolver) PlanMaintenance(
	ctx context.Context, input model.SetMaintenanceInput,
) (*model.ServicePlan, error) {
	return r.registry.Services.PlanMaintenance(ctx, input)
}

func (r *mutationResolver) SetMaintenance(
	ctx context.Context, input model.SetMaintenanceInput,
) (*model.SetMaintenancePayload, error) {
	return r.registry.SetMaintenance(ctx, input)
}

func (r *mutationResolver) EndMaintenance(
	ctx context.Context, input model.EndMaintenanceInput,
) (*model.EndMaintenancePayload, error) {
	return r.registry.Services.EndMaintenance(ctx, input)
}

func (r *maintenanceResolver) Services(
	ctx context.Context, maintenance *model.Maintenance, first *int, after *string,
) (*model.ServiceConnection, error) {
	return r.at(ctx).Services.CoveredServices(ctx, maintenance.ID, pageOf(first, after))
}
