package service

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// findMoves returns the services that --prune updates in place, by the identity of the item that replaces each.
//
// A new service would start without the old one's results and maintenance. That would end the alert of a failed job,
// postpone the deadline of a healthy one, or send traffic to a backend in maintenance. A service in the feed never
// moves, because its new address may be a typo.
func findMoves(all []spec.Registration, registered map[model.ServiceID]*client.Service) map[string]*client.Service {
	leaving, arriving := map[string][]*client.Service{}, map[string][]model.RegisterServiceInput{}
	exists, listed := map[string]bool{}, map[string]bool{}
	for _, one := range all {
		listed[identityOfInput(one.Input)] = true
	}
	for _, service := range registered {
		exists[identityOfService(service)] = true
		if service.Address != "" && !isLease(service) && !listed[identityOfService(service)] {
			leaving[service.Name] = append(leaving[service.Name], service)
		}
	}
	for _, one := range all {
		if one.Input.IsExternal() && !exists[identityOfInput(one.Input)] {
			arriving[one.Input.Name] = append(arriving[one.Input.Name], one.Input)
		}
	}
	moves := map[string]*client.Service{}
	for name, services := range leaving {
		for _, service := range services {
			if describe.IsInFeed(service) {
				continue
			}
			if item, found := findReplacement(service, services, arriving[name]); found {
				moves[identityOfInput(item)] = service
			}
		}
	}
	return moves
}

func identityOfInput(in model.RegisterServiceInput) string {
	return identityOf(in.Name, in.Address, in.Port)
}

func isFailing(s *client.Service) bool { return s.Health != model.HealthOK && s.Severity.IsProblem() }

// findReplacement returns the new item that clearly replaces an old service: the two are the only ones of their name
// that leave and arrive, or the only ones at their address.
func findReplacement(
	old *client.Service, leaving []*client.Service, arriving []model.RegisterServiceInput,
) (item model.RegisterServiceInput, found bool) {
	if slices.ContainsFunc(arriving, func(in model.RegisterServiceInput) bool { return in.Address == "" }) {
		return item, false // the item has the address of its node, so it may be any of the leaving services
	}
	if len(leaving) > 1 || len(arriving) > 1 {
		leaving = slices.DeleteFunc(slices.Clone(leaving), func(s *client.Service) bool { return s.Address != old.Address })
		arriving = slices.DeleteFunc(slices.Clone(arriving), func(in model.RegisterServiceInput) bool {
			return naming.CanonicalAddress(in.Address) != old.Address
		})
	}
	if len(leaving) != 1 || len(arriving) != 1 {
		return item, false
	}
	return arriving[0], true
}

// applyItem registers an item of a file. If old is not nil, it gives that service the item's settings instead.
func applyItem(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.RegisterServiceInput, old *client.Service,
) (*client.Service, error) {
	if old == nil {
		return sendRegistration(ctx, cli, api, input)
	}
	moved, err := api.UpdateService(ctx, input.AsUpdate(old.ID))
	if err != nil {
		return nil, err
	}
	cli.Notify("moved %s (%s) to %s", identityOfService(old), old.ID, naming.Endpoint(moved.Address, moved.Port))
	if moved.Maintenance != nil {
		cli.Notify("%s stays in maintenance: see muster maintenance list --service %[1]s", moved.ID)
	}
	return moved, nil
}
