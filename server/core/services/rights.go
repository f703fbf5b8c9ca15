package services

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// requireRoleToRegister refuses a key that cannot register a service of this kind at all.
func requireRoleToRegister(ctx context.Context, input *model.RegisterServiceInput) error {
	if input.IsExternal() {
		return requireRoleForExternal(ctx)
	}
	if principal := model.PrincipalOf(ctx); principal.Role == model.Registrar {
		return refuseRegistrar(principal, "register only external services: give an address")
	}
	return nil
}

func requireRoleForExternal(ctx context.Context) error {
	switch principal := model.PrincipalOf(ctx); principal.Role {
	case model.Registrar:
		return nil
	case model.NodeAgent:
		return principal.Check(model.ForOperator)
	}
	return base.RequireAllNodes(ctx)
}

func refuseRegistrar(principal model.Principal, rule string) error {
	return model.Errorf(model.Forbidden,
		"the key %s (%s) is a REGISTRAR, and may %s", principal.Key, principal.Name, rule)
}

// registrationScope returns the scope in which the caller registers. A REGISTRAR sees nothing, but must find its own.
func registrationScope(ctx context.Context) state.Scope {
	if model.PrincipalOf(ctx).Role == model.Registrar {
		return state.Everything
	}
	return state.ScopeOf(ctx)
}

// findServiceToChange returns the service with an id or name. NOT_FOUND: there is none; FORBIDDEN: it is external and
// beyond the caller's role, or the caller is a REGISTRAR that has not registered it.
func findServiceToChange(ctx context.Context, v View, given model.ServiceID) (*model.Service, error) {
	if principal := model.PrincipalOf(ctx); principal.Role == model.Registrar {
		return FindOwnLease(v, principal, given)
	}
	id, err := base.ResolveServiceID(v, given)
	if err != nil {
		return nil, err
	}
	service := v.Service(id)
	switch {
	case service == nil, service.Gone():
		return nil, base.ServiceNotFound(id)
	case service.External != nil:
		return service, requireRoleForExternal(ctx)
	}
	return service, nil
}

// FindOwnLease returns a service that a REGISTRAR has registered. Its errors say nothing about names beyond that key's
// scope.
func FindOwnLease(v View, principal model.Principal, given model.ServiceID) (*model.Service, error) {
	whole := v.Unrestricted()
	service := whole.Service(given)
	if service == nil {
		id, err := base.ResolveExternal(whole, given, principal.Key)
		if err != nil {
			return nil, err
		}
		service = whole.Service(id)
	}
	isOwn := service != nil && service.External != nil && service.External.Registrar == principal.Key
	name, _, _ := strings.Cut(string(given), "@")
	switch {
	case isOwn && !service.Gone():
		return service, nil
	case isOwn, service == nil && principal.Scope.HasService(name):
		return nil, model.Errorf(model.NotFound,
			"the key %s (%s) has no service %q: register it", principal.Key, principal.Name, given)
	}
	return nil, refuseRegistrar(principal, "change only the services that it has registered")
}

// checkRegistrarRights refuses what a REGISTRAR may not ask for.
func checkRegistrarRights(principal model.Principal, service *model.Service) error {
	switch {
	case !principal.Scope.HasService(service.Name):
		return refuseRegistrar(principal, "not register the service "+service.Name+": its scope excludes it")
	case slices.ContainsFunc(service.Checks, model.Check.Connects):
		return refuseRegistrar(principal, "use only TTL checks: the others need an OPERATOR key")
	}
	for _, entry := range service.RegisterWhenStable {
		name := cmp.Or(entry.Service, service.Name)
		if !principal.Scope.HasCluster(entry.Cluster) || !principal.Scope.HasService(name) {
			return refuseRegistrar(principal, "not publish "+entry.Cluster+"/"+name+": give an entry within its scope")
		}
		if hasTemplate(entry) {
			return refuseRegistrar(principal, "not use templates in entries: write their values")
		}
	}
	return nil
}

func hasTemplate(entry model.RegistrationSpec) bool {
	for _, value := range entry.Annotations {
		if strings.Contains(value, "{{") {
			return true
		}
	}
	return strings.Contains(entry.Address, "{{")
}

func sendsSecret(checks ...model.Check) bool { return len(model.SecretsOfChecks(checks...)) > 0 }

// admitCheckSecrets refuses the secrets of checks in an instance of a project if they are missing, or the caller may not
// name them.
func admitCheckSecrets(ctx context.Context, v View, project string, checks []model.Check) error {
	isLimitedToNodes := model.PrincipalOf(ctx).Role == model.NodeAgent || !state.ScopeOf(ctx).SeesOwners()
	if isLimitedToNodes && sendsSecret(checks...) {
		return model.Errorf(model.Forbidden, "a key that is limited to some nodes cannot use named secrets")
	}
	return base.RequireCheckSecrets(v, project, checks)
}
