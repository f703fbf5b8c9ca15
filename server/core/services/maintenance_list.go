package services

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Maintenances returns a page of the maintenances of the caller's scope, and of those that cover a service which the caller
// can see, oldest first. Unless serviceID is nil, it returns only those that cover the service with that id or name, or
// are planned for it. NOT_FOUND: there is no such service.
func (r *Area) Maintenances(
	ctx context.Context, serviceID *string, page model.PageInput,
) (*model.MaintenanceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseCursor(page.After, isMaintenanceID)
	if err != nil {
		return nil, err
	}
	listAfter, err := maintenanceLister(ctx, r.ViewFor(ctx), serviceID)
	if err != nil {
		return nil, err
	}
	key := func(m *model.Maintenance) string { return string(m.ID) }
	connection := &model.MaintenanceConnection{Count: func() int { return base.Count(listAfter("")) }}
	connection.Edges, connection.PageInfo = base.TakeEdges[model.MaintenanceEdge](listAfter(after), limit, after, key)
	return connection, nil
}

// maintenanceLister returns a function that walks the maintenances of a list that come after an id, which may be empty.
func maintenanceLister(
	ctx context.Context, v View, serviceID *string,
) (func(after string) iter.Seq[*model.Maintenance], error) {
	if serviceID == nil {
		return func(after string) iter.Seq[*model.Maintenance] {
			all := state.MaintenancesAfter(v, model.MaintenanceID(after))
			return state.Where(all, func(m *model.Maintenance) bool { return controls(ctx, m) || coversVisibleService(v, m) })
		}, nil
	}
	if err := model.CheckID("serviceId", *serviceID); err != nil {
		return nil, err
	}
	id, err := base.ResolveServiceID(v, model.ServiceID(*serviceID))
	if err != nil {
		return nil, err
	}
	service := v.Service(id)
	if service == nil {
		return nil, base.ServiceNotFound(id)
	}
	all := state.MaintenancesOf(v, service)
	for m := range state.PlannedMaintenances(v) {
		if controls(ctx, m) && state.MatchesMaintenance(v, service, m) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, state.CompareMaintenances)
	return func(after string) iter.Seq[*model.Maintenance] {
		return state.Where(slices.Values(all), func(m *model.Maintenance) bool {
			return state.SequenceNumber(string(m.ID)) > state.SequenceNumber(after)
		})
	}, nil
}

func isMaintenanceID(text string) bool {
	return strings.HasPrefix(text, "mnt-") && state.SequenceNumber(text) > 0
}

func coversVisibleService(v View, maintenance *model.Maintenance) bool {
	for range state.CoveredServices(v, maintenance.ID, "") {
		return true
	}
	return false
}

// CoveredServices returns a page of the services that a maintenance covers and that the caller can see, in order of
// their number. It includes the removed ones that can return.
func (r *Area) CoveredServices(
	ctx context.Context, id model.MaintenanceID, page model.PageInput,
) (*model.ServiceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseCursor(page.After, naming.IsServiceID)
	if err != nil {
		return nil, err
	}
	v := r.ViewFor(ctx)
	rest := state.CoveredServices(v, id, model.ServiceID(after))
	key := func(service *model.Service) string { return string(service.ID) }
	connection := &model.ServiceConnection{Count: func() int { return base.Count(state.CoveredServices(v, id, "")) }}
	connection.Edges, connection.PageInfo = base.TakeEdges[model.ServiceEdge](rest, limit, after, key)
	return connection, nil
}
