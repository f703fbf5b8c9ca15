package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// requireRoleToRegister refuses a key that cannot register a service of this kind at all.
func requireRoleToRegister(ctx context.Context, in *model.RegisterServiceInput) error {
	if in.IsExternal() {
		return requireRoleForExternal(ctx)
	}
	if p := model.PrincipalOf(ctx); p.Role == model.Registrar {
		return refuseRegistrar(p, "register only external services: give an address")
	}
	return nil
}

func requireRoleForExternal(ctx context.Context) error {
	switch p := model.PrincipalOf(ctx); p.Role {
	case model.Registrar:
		return nil
	case model.NodeAgent, model.Deployer:
		return p.Check(model.ForOperator)
	}
	return core.RequireAllNodes(ctx)
}

func refuseRegistrar(p model.Principal, rule string) error {
	return model.Errorf(model.Forbidden, "the key %s (%s) is a REGISTRAR, and may %s", p.Key, p.Name, rule)
}

// registrationScope returns the scope in which the caller registers. A REGISTRAR sees nothing, but must find its own.
func registrationScope(ctx context.Context) state.Scope {
	if model.PrincipalOf(ctx).Role == model.Registrar {
		return state.Scope{}
	}
	return state.ScopeOf(ctx)
}

// findServiceToChange returns the service with an id or name. NOT_FOUND: there is none; FORBIDDEN: it is external and
// beyond the caller's role, or the caller is a REGISTRAR that has not registered it.
func findServiceToChange(ctx context.Context, v View, given model.ServiceID) (*model.Service, error) {
	if p := model.PrincipalOf(ctx); p.Role == model.Registrar {
		return FindOwnLease(v, p, given)
	}
	id, err := core.ResolveServiceID(v, given)
	if err != nil {
		return nil, err
	}
	s := v.Service(id)
	switch {
	case s == nil, s.Gone():
		return nil, core.ServiceNotFound(id)
	case s.External != nil:
		return s, requireRoleForExternal(ctx)
	}
	return s, nil
}

// FindOwnLease returns a service that a REGISTRAR has registered. Its errors say nothing about names beyond that key's
// scope.
func FindOwnLease(v View, p model.Principal, given model.ServiceID) (*model.Service, error) {
	v.Scope = state.Scope{}
	s := v.Service(given)
	if s == nil {
		id, err := core.ResolveExternal(v, given, p.Key)
		if err != nil {
			return nil, err
		}
		s = v.Service(id)
	}
	isOwn := s != nil && s.External != nil && s.External.Registrar == p.Key
	name, _, _ := strings.Cut(string(given), "@")
	switch {
	case isOwn && !s.Gone():
		return s, nil
	case isOwn, s == nil && p.Scope.HasService(name):
		return nil, model.Errorf(model.NotFound, "the key %s (%s) has no service %q: register it", p.Key, p.Name, given)
	}
	return nil, refuseRegistrar(p, "change only the services that it has registered")
}

// checkRegistrarRights refuses what a REGISTRAR may not ask for.
func checkRegistrarRights(p model.Principal, s *model.Service) error {
	switch {
	case !p.Scope.HasService(s.Name):
		return refuseRegistrar(p, "not register the service "+s.Name+": its scope excludes it")
	case slices.ContainsFunc(s.Checks, model.Check.Connects):
		return refuseRegistrar(p, "use only TTL checks: the others need an OPERATOR key")
	}
	for _, entry := range s.RegisterWhenStable {
		service := cmp.Or(entry.Service, s.Name)
		if !p.Scope.HasCluster(entry.Cluster) || !p.Scope.HasService(service) {
			return refuseRegistrar(p, "not publish "+entry.Cluster+"/"+service+": give an entry within its scope")
		}
		if hasTemplate(entry) {
			return refuseRegistrar(p, "not use templates in entries: write their values")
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

// admitCheckSecrets refuses the secrets of checks in an instance if they are missing, or the caller may not name them.
// The instance is empty if it is new.
func admitCheckSecrets(ctx context.Context, v View, instance model.InstanceID, checks []model.Check) error {
	if !sendsSecret(checks...) {
		return nil
	}
	if model.PrincipalOf(ctx).Role == model.NodeAgent || !state.ScopeOf(ctx).All() {
		return model.Errorf(model.Forbidden, "a key that is limited to some nodes cannot use named secrets")
	}
	if instance == "" {
		return core.RequireCheckSecrets(v, model.DefaultProject, checks)
	}
	id, err := core.ResolveInstanceID(v, instance)
	if err != nil {
		return err
	}
	return core.RequireCheckSecrets(v, core.ProjectOfChecks(v, id), checks)
}
