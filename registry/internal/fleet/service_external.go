package fleet

import (
	"bytes"
	"cmp"
	"context"
	"net/netip"
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/internal/net/dialrule"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// externalChange registers or updates an external service.
type externalChange struct {
	area         *Area
	input        *model.RegisterServiceInput // all settings, also for an update
	checkEntries func(View, *model.Service) error
}

// register stores a new external service, which already has the settings of the input.
func (c externalChange) register(ctx context.Context, v View, w *Writes, s *model.Service) (*model.Service, error) {
	p := model.PrincipalOf(ctx)
	s.External = &model.External{}
	if err := c.locate(p, v, s); err != nil {
		return nil, err
	}
	if twin := findDuplicate(v, s); twin != nil && c.input.IfMissing {
		return findServiceToChange(ctx, v, twin.ID)
	}
	if err := c.area.requireExternalSupport(); err != nil {
		return nil, err
	}
	if err := c.admit(p, v, &model.Service{}, s); err != nil {
		return nil, err
	}
	s.Status, s.StartedAt, s.DrainFor = model.ServiceRunning, new(s.CreatedAt), 0
	keepResults(&model.Service{}, s, s.CreatedAt)
	w.Service(s, "registered at "+naming.Endpoint(s.Address(), s.Port))
	return s, nil
}

// mergeExternalUpdate sets the address and node in merged: those of the update, or else the present ones. Default entries are left out, so that they are derived again.
func mergeExternalUpdate(merged *model.RegisterServiceInput, s *model.Service, in model.UpdateServiceInput) {
	merged.Address = *cmp.Or(in.Address, &s.External.Address)
	merged.NodeID = *cmp.Or(in.NodeID, new(string(s.External.NodeUID)))
	if s.External.DefaultEntries {
		merged.RegisterWhenStable = in.RegisterWhenStable
	}
}

// update replaces the settings of an external service. It writes nothing if they are unchanged.
func (c externalChange) update(ctx context.Context, v View, w *Writes, s *model.Service) (*model.Service, error) {
	if !c.input.IsExternal() {
		return nil, model.InvalidField("address", "it is empty; an external service needs an address or a node")
	}
	complete, err := c.area.completeRegistration(c.input)
	if err != nil {
		return nil, err
	}
	p := model.PrincipalOf(ctx)
	v.Scope = state.Scope{}
	next := withExposure(s, c.area.NewService(v, complete))
	next.External, next.RemoveAfter = new(*s.External), c.input.RemoveAfter
	if err := c.locate(p, v, next); err != nil {
		return nil, err
	}
	if err := c.admit(p, v, s, next); err != nil {
		return nil, err
	}
	if bytes.Equal(core.CanonicalInput(s), core.CanonicalInput(next)) {
		return s, nil
	}
	keepResults(s, next, state.Stamp(c.area.Opts.Now()))
	w.Service(next, "its settings were changed")
	return next, nil
}

// locate gives a service its address, node and entries, and records the caller's rights in it.
func (c externalChange) locate(p model.Principal, v View, s *model.Service) error {
	if p.Role == model.Registrar && c.input.NodeID != "" {
		return refuseRegistrar(p, "not name a node: give an address")
	}
	address := c.input.Address
	keepsNode := c.input.NodeID == string(s.External.NodeUID) && address != "" // it may be gone by now
	if c.input.NodeID == "" {
		s.External.NodeUID = ""
	} else if !keepsNode {
		n := v.LiveNode(c.input.NodeID)
		if n == nil {
			return core.NodeNotFound(c.input.NodeID)
		}
		s.External.NodeUID, address = n.UID, cmp.Or(address, n.Addr)
	}
	s.External.Address = naming.CanonicalAddress(address)
	s.External.DefaultEntries = c.input.RegisterWhenStable == nil
	if s.External.DefaultEntries {
		s.RegisterWhenStable = defaultEntries(v, s)
	}
	s.External.ByAdmin = p.Role == model.Admin
	if p.Role == model.Registrar {
		s.External.Registrar = p.Key
		return checkRegistrarRights(p, s)
	}
	if slices.ContainsFunc(s.Checks, model.Check.Connects) { // no REGISTRAR could have asked for this
		s.External.Registrar = ""
	}
	return nil
}

// defaultEntries returns the entry that an app of the same name would have, unless there is such an app.
func defaultEntries(v View, s *model.Service) []model.RegistrationSpec {
	entry := model.RegistrationSpec{Cluster: model.DefaultProject, Protocol: "tcp", Service: model.FeedName(s.Name)}
	if slices.ContainsFunc(s.Checks, func(c model.Check) bool { return c.Kind == model.HTTPCheck }) {
		entry.Protocol = "http"
	}
	_, err := netip.ParseAddr(s.Address())
	hasIPAndPort := err == nil && s.Port != 0
	if !hasIPAndPort || entry.Validate("") != nil || state.IsFeedNameOfApp(v, entry.Cluster, entry.Service) {
		return []model.RegistrationSpec{}
	}
	return withDefaultPriority([]model.RegistrationSpec{entry})
}

// findDuplicate returns another external service with the same name, address and port, or nil.
func findDuplicate(v View, s *model.Service) *model.Service {
	for other := range v.ServicesNamed(s.Name) {
		if other.ID != s.ID && !other.Gone() && hasSameEndpoint(other, s) {
			return other
		}
	}
	return nil
}

func hasSameEndpoint(a, b *model.Service) bool { return a.Address() == b.Address() && a.Port == b.Port }

// admit checks the new settings of a service. before is empty for a new one.
func (c externalChange) admit(p model.Principal, v View, before, next *model.Service) error {
	if twin := findDuplicate(v, next); twin != nil {
		return model.Errorf(model.AlreadyExists, "%s is already registered at %s: change it with muster service update %s",
			twin.Name, naming.Endpoint(twin.Address(), twin.Port), twin.ID)
	}
	if p.Role != model.Admin && redirectsSecret(before, next) {
		return model.Errorf(model.Forbidden, "the server would send a secret to %s: only an ADMIN key may add or change "+
			"such a check, or the address and port of its service", next.Address())
	}
	if err := c.area.checkTarget(next); err != nil {
		return err
	}
	if err := core.RequireCheckSecrets(v, model.DefaultProject, next.Checks); err != nil {
		return err
	}
	if err := c.checkEntries(v, next); err != nil {
		return err
	}
	return checkExternalLimits(v, before, next)
}

// redirectsSecret reports whether a check would send a secret in a request that it has not sent before.
func redirectsSecret(before, next *model.Service) bool {
	return slices.ContainsFunc(next.Checks, func(check model.Check) bool {
		isSame := func(old model.Check) bool { return bytes.Equal(core.CanonicalInput(old), core.CanonicalInput(check)) }
		isKnown := hasSameEndpoint(before, next) && slices.ContainsFunc(before.Checks, isSame)
		return sendsSecret(check) && !isKnown
	})
}

// checkTarget refuses an address to which the server's checks may not connect. It resolves no names: PermitDial tests their addresses at each run.
func (r *Area) checkTarget(s *model.Service) error {
	address, _ := netip.ParseAddr(s.Address())
	if s.Address() == "localhost" {
		address = netip.IPv6Loopback()
	}
	if !address.IsValid() {
		return nil
	}
	if s.External.ByAdmin || !slices.ContainsFunc(s.Checks, model.Check.Connects) {
		return dialrule.Check(address, true, nil)
	}
	networks, _, err := r.ownNetworks()
	if err != nil {
		return err
	}
	return dialrule.Check(address, false, networks)
}

func (r *Area) requireExternalSupport() error {
	if r.NewChecker == nil {
		return model.Errorf(model.Conflict, "this server runs no checks: register the service in an instance")
	}
	for _, server := range r.ListServers() {
		if server.HasOlderFormat {
			return model.Errorf(model.Conflict, "the server %s could not store an external service: upgrade it", server.Name)
		}
	}
	return nil
}

// checkExternalLimits returns LIMIT if the server would have too much to check with a new or changed service.
func checkExternalLimits(v View, before, next *model.Service) error {
	load := state.ExternalLoadAfter(v, before, next)
	var err *model.Error
	switch {
	case load.Services > model.MaxExternalServices:
		err = model.Errorf(model.Limit, "there are %d external services already: remove some", model.MaxExternalServices)
	case load.Checks > model.MaxExternalChecks*state.CheckLoadUnit:
		err = model.Errorf(model.Limit, "the server runs at most %d checks every %s: remove some, or lengthen "+
			"shorter intervals", model.MaxExternalChecks, model.DefaultCheckInterval)
	default:
		return nil
	}
	err.Details = map[string]any{"limit": "services"}
	return err
}

// HasSameChecks reports whether two states of an external service are checked alike.
func HasSameChecks(a, b *model.Service) bool {
	return hasSameEndpoint(a, b) && a.External.ByAdmin == b.External.ByAdmin && reflect.DeepEqual(a.Checks, b.Checks)
}
