package core

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/discovery"
)

// RegisterService is EnsureService for a caller that needs only the service and the revision.
func (r *ControlPlane) RegisterService(
	ctx context.Context, in model.RegisterServiceInput,
) (*model.Service, int64, error) {
	outcome, err := r.EnsureService(ctx, in)
	return outcome.Object, outcome.Revision, err
}

// EnsureService registers a process that already runs, in an instance or at an address, as a service. FORBIDDEN: the
// key does not cover its address, one of its checks or one of its entries.
func (r *ControlPlane) EnsureService(
	ctx context.Context, in model.RegisterServiceInput,
) (base.Outcome[model.Service], error) {
	return r.Services.Register(ctx, in, discovery.CheckEntries)
}

// SetMaintenance begins, changes or ends the maintenance of a service, or of the services of a node. CONFLICT: the
// service is a replica.
func (r *ControlPlane) SetMaintenance(
	ctx context.Context, in model.SetMaintenanceInput,
) (*model.SetMaintenancePayload, error) {
	return r.Services.SetMaintenance(ctx, in)
}

// UpdateService changes the ports, checks and feed entries of a registered service. CONFLICT: the service was deployed,
// or is a replica.
func (r *ControlPlane) UpdateService(ctx context.Context, in model.UpdateServiceInput) (*model.Service, int64, error) {
	return r.Services.UpdateService(ctx, in, discovery.CheckEntries)
}

// RemoveService deletes a service, and the instance that was launched for it.
func (r *ControlPlane) RemoveService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.Services.RemoveService(ctx, id)
}

// RemoveServices removes several services in one commit. CONFLICT: the input doesn't acknowledge a risk.
func (r *ControlPlane) RemoveServices(
	ctx context.Context, in model.RemoveServicesInput,
) (*model.RemoveServicesPayload, error) {
	return r.Services.RemoveServices(ctx, in)
}

// Service returns the service, or nil when there is none.
func (s Seen) Service(id model.ServiceID) *model.Service { return s.view().Service(id) }

// Services returns a page of the services in order of their number.
func (s Seen) Services(f *model.ServiceFilter, page model.PageInput) (*model.ServiceConnection, error) {
	return s.r.Insight.Services(s.scope, f, page)
}

// ExternalResults walks all external services with the present results of their checks.
func (r *ControlPlane) ExternalResults(yield func(*model.Service, []model.CheckResult) bool) {
	for service := range state.ExternalServices(r.View()) {
		if !yield(service, r.Services.CheckResults(service)) {
			return
		}
	}
}

// FindService returns the service or the lost lease with an id or name, or nil when there is none.
func (s Seen) FindService(idOrName string) (*model.Service, error) {
	return s.r.Services.FindListedService(s.scope, idOrName)
}

// ReportCheck records the result of a service's own TTL check.
func (r *ControlPlane) ReportCheck(ctx context.Context, in model.ReportCheckInput) (*model.Service, error) {
	return r.Services.ReportCheck(ctx, in, r.External.ReportCheck)
}
